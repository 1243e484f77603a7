// Keeps its owner up to date with some keys: it lists them, watches them from the next revision, and lists them again
// after a gap, a restore or a refusal. No change is missed or reported twice.
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <stop_token>
#include <string>
#include <vector>

#include "client/core.h"
#include "conclave/kv.h"
#include "runtime/guarded.h"
#include "watch/watch_core.h"

namespace conclave::inline v1::internal {

// All followed keys at one revision. It replaces what the owner knew.
struct Listing {
  std::vector<RangeResult> ranges = {};  // in the order of the options
  Revision revision{};
  std::uint64_t epoch = 0;
  std::uint64_t resets = 0;               // of the history, since the start; only a reset lets the revision go back
  std::optional<Gap> gap = std::nullopt;  // the first one since the previous listing

  std::vector<KeyValue>& keys() { return ranges.front().kvs; }
};

// Thread-safe.
class Follower : public std::enable_shared_from_this<Follower> {
 public:
  // How the owner learns the state before the `from` of the ranges, if that is set.
  enum class Past : std::uint8_t {
    kKnown,
    kListKeys,  // from a first listing, unless that revision is compacted; only listings after a gap have values
  };

  struct Options {
    std::vector<WatchOptions> ranges = {};  // either all or none have `from`
    std::string name = {};                  // for warnings about gaps and refusals; empty: none are logged
    bool log_gaps = true;
    std::int64_t page_keys = 0;  // per response, for a single prefix; zero: no limit
    Past past = Past::kKnown;
    std::optional<std::uint64_t> epoch = std::nullopt;  // of `from`; unset: the current one
  };

  // They run one at a time, on a transport or timer thread or inside resume(). They must not block or call this object,
  // except for its const functions.
  struct Hooks {
    std::function<void(Listing)> on_list;
    std::function<void(WatchBatch)> on_batch;                    // the next changes of one range
    std::function<void(const Error&)> on_trouble = nullptr;      // the follower keeps trying
    std::function<void(const Outage&)> before_change = nullptr;  // precedes on_list and on_batch, with the last outage
    // Runs before each batch is taken. After false, batches stay in their watch's bounded queue until resume().
    std::function<bool()> has_room = nullptr;
  };

  Follower(std::shared_ptr<Core> core, Options options, Hooks hooks);

  void start() CONCLAVE_EXCLUDES(mutex_);
  // With Past::kListKeys and without `from`: continues as if `from` followed `revision`, unless it has listed the keys.
  void start_after(Revision revision, std::uint64_t epoch) CONCLAVE_EXCLUDES(mutex_);
  void end() CONCLAVE_EXCLUDES(mutex_);      // no hook runs or starts afterwards
  void refresh() CONCLAVE_EXCLUDES(mutex_);  // causes a listing that is read after this call
  void resume() CONCLAVE_EXCLUDES(mutex_);
  // Succeeds once the hooks have reported a state that includes every change committed before the call. Needs the
  // options of follow_prefix(). Afterwards, a batch may span several revisions.
  Task<Status> sync(Limit limit) CONCLAVE_EXCLUDES(mutex_);

  std::chrono::milliseconds staleness() const CONCLAVE_EXCLUDES(status_mutex_);           // see Discovery::staleness()
  std::shared_ptr<const WatchCore> first_watch() const CONCLAVE_EXCLUDES(status_mutex_);  // null while there is none

 private:
  using Watches = std::vector<std::shared_ptr<WatchCore>>;

  // What must wait until the mutex is released.
  struct Deferred {
    Watches start;
    Watches end;
    bool list = false;
  };

  // What sync() knows about the state that the hooks have reported. Each listing resets it.
  struct Delivered {
    std::int64_t keys = 0;
    Revision confirmed{};              // a sync() found that the cluster had this state at that revision
    std::vector<Event> withheld = {};  // see deliver()
    std::int64_t withheld_keys = 0;    // created and not yet deleted by those events
  };

  void send_list(Result<Turn> slot) CONCLAVE_EXCLUDES(mutex_);
  Result<Request> list_request() const CONCLAVE_REQUIRES(mutex_);
  void on_response(std::uint64_t epoch, bool of_past, Result<Reply> reply) CONCLAVE_EXCLUDES(mutex_);
  Result<bool> add_response(Result<Reply> reply) CONCLAVE_REQUIRES(mutex_);  // true once the listing is complete
  void on_list_failed(Deferred& deferred, const Error& error) CONCLAVE_REQUIRES(mutex_);
  void publish(Deferred& deferred) CONCLAVE_REQUIRES(mutex_);
  void list_after(std::chrono::milliseconds delay) CONCLAVE_REQUIRES(mutex_);
  void begin_listing(Deferred& deferred) CONCLAVE_REQUIRES(mutex_);

  void watch(Deferred& deferred) CONCLAVE_REQUIRES(mutex_);
  void unwatch(Deferred& deferred) CONCLAVE_REQUIRES(mutex_);
  void take_batches(Deferred& deferred) CONCLAVE_REQUIRES(mutex_);
  void deliver(WatchBatch batch) CONCLAVE_REQUIRES(mutex_);
  void run(const Deferred& deferred) CONCLAVE_EXCLUDES(mutex_);

  RangeOptions summary_request(std::uint64_t epoch) CONCLAVE_EXCLUDES(mutex_);
  bool has_reached(const RangeResult& summary, std::uint64_t epoch) CONCLAVE_REQUIRES(mutex_);

  void report(const Error& error) CONCLAVE_REQUIRES(mutex_);
  void announce_change() CONCLAVE_REQUIRES(mutex_);
  void log(LogLevel level, const std::string& text) const;
  Watches watches() const CONCLAVE_EXCLUDES(status_mutex_);
  Interruptions interruptions() const CONCLAVE_REQUIRES(status_mutex_);  // includes those of the watches

  enum class Phase : std::uint8_t { kWatching, kPausing, kListing, kListingAgain, kEnded };

  const std::shared_ptr<Core> core_;
  const Options options_;
  const Hooks hooks_;

  AnnotatedMutex mutex_;
  Phase phase_ CONCLAVE_GUARDED_BY(mutex_) = Phase::kPausing;
  std::vector<Revision> reported_ CONCLAVE_GUARDED_BY(mutex_);  // for each range, up to which revision
  std::uint64_t epoch_ CONCLAVE_GUARDED_BY(mutex_);             // of those revisions
  bool in_past_ CONCLAVE_GUARDED_BY(mutex_) = false;            // the listing is that of Past::kListKeys
  bool past_is_compacted_ CONCLAVE_GUARDED_BY(mutex_) = false;  // so that listing reads the keys at `from` instead
  Listing listing_ CONCLAVE_GUARDED_BY(mutex_);                 // incomplete
  std::weak_ptr<PendingCall> call_ CONCLAVE_GUARDED_BY(mutex_);
  Loop::TimerId timer_ CONCLAVE_GUARDED_BY(mutex_) = 0;
  Backoff backoff_ CONCLAVE_GUARDED_BY(mutex_);
  Backoff denied_backoff_ CONCLAVE_GUARDED_BY(mutex_){std::chrono::seconds(10)};  // the server audits each refusal
  std::string refusal_ CONCLAVE_GUARDED_BY(mutex_);                               // the one logged last
  bool list_refused_ CONCLAVE_GUARDED_BY(mutex_) = false;
  Delivered delivered_ CONCLAVE_GUARDED_BY(mutex_);
  Condition advanced_;
  std::stop_source ended_;

  // Taken after mutex_, and never held during a hook, so that staleness() does not wait for one.
  mutable AnnotatedMutex status_mutex_;
  Interruptions lists_ CONCLAVE_GUARDED_BY(status_mutex_);  // each lasts until the keys have been read
  std::optional<std::uint64_t> first_epoch_ CONCLAVE_GUARDED_BY(status_mutex_);
  Watches watches_ CONCLAVE_GUARDED_BY(status_mutex_);
};

// The options for a view of all keys below `prefix`.
inline Follower::Options follow_prefix(const std::string& prefix, std::int64_t page_keys = 0) {
  return {.ranges = {{.key = prefix, .prefix = true}}, .name = prefix, .page_keys = page_keys};
}

}  // namespace conclave::inline v1::internal
