// All keys below a prefix, kept up to date: a list, then a watch from the revision after it, and a list again after a
// gap. Through restarts of the server and changes of member nothing is missed and nothing comes twice. What Discovery
// and ConfigReloader stand on.
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <memory>
#include <mutex>
#include <optional>
#include <string>

#include "client/core.h"
#include "conclave/kv.h"
#include "runtime/guarded.h"
#include "watch/watch_core.h"

namespace conclave::inline v1::internal {

class ListWatch : public std::enable_shared_from_this<ListWatch> {
 public:
  // Called one at a time and in order, on a transport or timer thread: they must not block, nor call this object.
  struct Hooks {
    // The whole, at one revision; what was known before is void. `resets`: how often the history was replaced since the
    // first list; only then the revision may go back.
    std::function<void(RangeResult&&, std::uint64_t resets)> on_list;
    std::function<void(const WatchBatch&)> on_batch;             // the next revision with changes
    std::function<void(const Error&)> on_trouble;                // it goes on trying
    std::function<void(const Outage&)> before_change = nullptr;  // precedes on_list and on_batch, with the last outage
  };

  // `page_keys` limits the keys per response; zero reads the list with one request.
  ListWatch(std::shared_ptr<Core> core, std::string prefix, Hooks hooks, std::int64_t page_keys = 0);

  void start();
  void end();                             // none of the hooks runs or starts afterwards
  std::chrono::milliseconds staleness();  // see Discovery::staleness()

 private:
  void list();  // when it is our turn
  void ask(Throttle::Pass pass);
  void listed(Result<Reply> reply, std::uint64_t epoch);
  void list_later(std::chrono::milliseconds delay);
  void follow();
  void report(const Error& error);                                       // mutex_ held
  Interruptions interruptions() const CONCLAVE_REQUIRES(status_mutex_);  // includes those of the watch
  void announce_change();                                                // mutex_ held

  const std::shared_ptr<Core> core_;
  const std::string prefix_;
  const Hooks hooks_;
  const std::int64_t page_keys_;

  std::mutex mutex_;
  bool ended_ = false;
  bool listing_ = true;  // what the watch has is left with it until the list is there
  std::int64_t at_ = 0;  // told up to this revision
  std::shared_ptr<Call> call_;
  RangeResult pages_;  // of an incomplete list
  std::uint64_t pages_epoch_ = 0;
  Backoff backoff_;
  Backoff denied_backoff_{std::chrono::seconds(10)};  // longer, because the server audits each refusal
  std::string refusal_;                               // the one logged last
  bool list_refused_ = false;

  // Taken after mutex_, and never held during a hook, so that staleness() does not wait for one.
  AnnotatedMutex status_mutex_;
  Interruptions lists_ CONCLAVE_GUARDED_BY(status_mutex_);  // each lasts until the keys have been read
  // Written with both mutexes held, and read with either.
  std::optional<std::uint64_t> first_epoch_;
  std::shared_ptr<WatchCore> watch_;
};

}  // namespace conclave::inline v1::internal
