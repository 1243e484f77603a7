// Keeps keys in the cluster under one lease, for a Registry or an adoption report. It replaces a lost lease, restores
// keys that others delete or overwrite, and works in batches. After anything uncertain it reads the key again, and each
// write compares the revision that it read, so that a late request cannot overwrite a newer value.
#pragma once

#include <chrono>
#include <functional>
#include <memory>
#include <optional>
#include <stop_token>
#include <string>
#include <vector>

#include "client/core.h"
#include "keeper/leased_key.h"
#include "keeper/op_batcher.h"
#include "runtime/guarded.h"
#include "session/session_opener.h"
#include "watch/follower.h"

namespace conclave::inline v1::internal {

// The public functions are thread-safe. Everything else runs on the timer thread.
class KeyKeeper final : public SessionOwner, public std::enable_shared_from_this<KeyKeeper> {
 public:
  using Keys = std::vector<std::shared_ptr<LeasedKey>>;

  struct Options {
    std::string owner = {};  // for the log
    SessionOpener::Options lease = {};
    // Runs before the keys are read or written, and returns one result for each. A failed key is retried later.
    std::function<Task<std::vector<Status>>(const Keys&, OpBatcher&, std::stop_token)> prepare = nullptr;
  };

  // Requests no lease until a key needs one. end() must be called.
  static std::shared_ptr<KeyKeeper> start(const std::shared_ptr<Core>& core, Options options);
  KeyKeeper(std::shared_ptr<Core> core, Options options);

  // It waits until an earlier key of the same name has ended.
  void add(std::shared_ptr<LeasedKey> key) CONCLAVE_EXCLUDES(mutex_);
  void wake() { changed_.notify(); }  // after the plan of a key has changed
  bool holds_lease() const CONCLAVE_EXCLUDES(mutex_);

  // Stores the keys' last values and revokes the lease, in the background. Client::close() waits for that.
  void end() CONCLAVE_EXCLUDES(mutex_);
  // After end(), waits until the cluster has confirmed the revocation. Errors have the outcome kMayHaveHappened.
  Task<Status> wait_until_revoked(Limit limit);

 private:
  struct Entry {
    std::shared_ptr<LeasedKey> key;
    std::weak_ptr<Entry> predecessor;
    LeasedKey::Goal goal = LeasedKey::Goal::kWait;  // as of the last scan

    bool untried = true;                          // no request was sent for it yet
    bool look = true;                             // the key may differ from what is known: read it
    std::int64_t mod_revision = 0;                // as last seen; 0: missing
    std::optional<std::uint64_t> stored_version;  // unset: a write is due
    std::vector<LeaseId> former_leases;           // given up, but the cluster may still have the key under one of them
    bool uncertain = false;                       // a put got no response, and may still create the key
    bool yielded = false;                         // another owner has the key, so no write is due
    bool ended = false;

    bool refused = false;  // for its content, so its next request is not batched
    Backoff backoff;
    Backoff refused_backoff;
    TimePoint retry_at{};

    std::optional<std::uint64_t> follow_epoch;  // that of `mod_revision`, while the follower is due to start
    std::shared_ptr<Follower> follower;
    std::atomic<std::int64_t> changed_at{0};  // the latest change that the follower has reported; any thread
  };
  using EntryPtr = std::shared_ptr<Entry>;
  using Batch = std::vector<EntryPtr>;

  struct Due {
    Batch batch;
    EntryPtr refused;  // the one whose retry is the most overdue
    bool needs_session = false;
    TimePoint wake_at = kNever;
  };

  Task<void> run();
  void update_entries() CONCLAVE_EXCLUDES(mutex_);
  Due find_due();
  Task<void> settle(Batch batch);
  Task<void> prepare(Batch& batch);
  Task<void> look(Batch& batch);  // these two drop the entries that fail
  void on_found(Entry& entry, const RangeResult& found, std::uint64_t epoch);
  Task<void> write(Batch batch);
  Task<void> remove(Batch batch);
  Task<void> finish();

  void stored(Entry& entry, std::uint64_t version, std::uint64_t epoch);
  void failed(Entry& entry, const Error& error);
  void end_entry(Entry& entry, LeasedKey::End end);
  void start_followers();
  Op last_write(const Entry& entry, std::string text) const;
  Op removal(const Entry& entry) const;

  bool needs_session() override { return find_due().needs_session; }
  void on_session(std::shared_ptr<SessionCore> session) override CONCLAVE_EXCLUDES(mutex_);
  void on_grant_failed(const Error& error) override;
  void on_session_lost(LeaseId lease) override;
  void give_up_lease() CONCLAVE_EXCLUDES(mutex_);
  void release_former_lease();

  const std::shared_ptr<Core> core_;
  const Options options_;
  const std::shared_ptr<SessionOpener> opener_;
  OpBatcher batcher_{core_};
  Condition changed_;
  std::stop_source stop_;
  std::stop_source finished_;

  Batch entries_;
  std::shared_ptr<SessionCore> session_;
  std::shared_ptr<SessionCore> former_;  // lost, but its lease may still hold keys
  std::vector<LeaseId> earlier_leases_;  // the last few that were given up; a restore can bring back their keys
  bool lease_lost_ = false;

  mutable AnnotatedMutex mutex_;
  Keys added_ CONCLAVE_GUARDED_BY(mutex_);
  std::shared_ptr<SessionCore> latest_session_ CONCLAVE_GUARDED_BY(mutex_);
  std::shared_ptr<void> busy_ CONCLAVE_GUARDED_BY(mutex_);  // from end() until the revocation has started
};

}  // namespace conclave::inline v1::internal
