// Declared registrations, and the thread that makes the cluster agree with them.
//
// The worker thread has all calls on keys: it uses one lease (a session that is replaced when it is lost) and brings
// the registrations to what is wanted, in batches. It never assumes: after anything uncertain it reads the key
// again. The health thread, started with the first check, runs the user's checks and nothing else, so that a check that
// hangs delays no lease.
#pragma once

#include <condition_variable>
#include <cstdint>
#include <deque>
#include <memory>
#include <mutex>
#include <optional>
#include <stop_token>
#include <string>
#include <thread>
#include <vector>

#include "client/core.h"
#include "conclave/discovery.h"
#include "conclave/registry.h"
#include "discovery/health_filter.h"
#include "discovery/op_batcher.h"
#include "discovery/own_override.h"
#include "discovery/stray_record_guard.h"
#include "session/session_opener.h"
#include "watch/watch_core.h"

namespace conclave::inline v1::internal {

// One registration. All of it is guarded by the registry's mutex, but what is const.
struct RegistrationCore {
  RegistrationCore(ServiceOptions options, Instance instance, std::unique_ptr<CallbackQueue> queue);

  const std::string key;
  const std::string id;
  const HealthCheck check;
  const std::function<void(RegistrationState, const std::string&)> on_state;
  const std::unique_ptr<CallbackQueue> callbacks;

  std::weak_ptr<RegistrationCore> predecessor;  // has the same key, and must leave first

  // What is wanted.
  Instance record;
  bool removal = false;
  std::uint64_t updates = 0;  // calls of update() so far

  // What is known.
  RegistrationState state = RegistrationState::kRegistering;
  std::string why;          // of the state, or the last obstacle
  std::string reported;     // the message of the last reported error, until a write succeeds
  bool health_known;        // the first answer is in (or there is no check): it may be registered
  bool look = true;         // the key may hold something else than we think: read it
  bool write = true;        // the record differs from what was stored
  bool ever = false;        // was registered once
  bool in_cluster = false;  // may be there under the present lease
  bool draining_stored = false;
  std::uint64_t updates_stored = 0;
  bool uncertain = false;                    // a put was never answered, and may still store the record
  std::int64_t mod_revision = 0;             // of the key as last seen; 0: missing
  bool refused = false;                      // its last request was, so the next one is not batched
  std::optional<std::uint64_t> watch_epoch;  // set while the watch is due to start: that of `mod_revision`
  std::shared_ptr<WatchCore> watch;
  bool watch_news = false;   // of either watch
  OwnOverride own_override;  // only the worker uses it, also without the mutex
  Backoff backoff;
  TimePoint retry_at{};

  HealthFilter filter;
  TimePoint check_at{};

  std::string encoded() const;
  void on_override(const std::string& before);  // makes a write due if the change affects the record
  void notify() const;                          // queues on_state
  bool final() const { return state == RegistrationState::kDisplaced || state == RegistrationState::kGone; }
};

using RegistrationPtr = std::shared_ptr<RegistrationCore>;

class RegistryCore final : public SessionOwner, public std::enable_shared_from_this<RegistryCore> {
 public:
  RegistryCore(std::shared_ptr<Core> core, std::chrono::seconds ttl);

  // Ends the threads and removes all registrations in the background; the lease is revoked after that.
  void end(const std::string& why);
  Status close(const CallOptions& call);  // the same, and waits

  Result<RegistrationPtr> add(ServiceOptions options, Instance instance);
  // Takes it out in the background; none of its callbacks and checks runs afterwards.
  void forget(const RegistrationPtr& registration);

  RegistrationState state(const RegistrationPtr& registration) const;
  Status wait_ready(const RegistrationPtr& registration, const CallOptions& call);
  Status update(const RegistrationPtr& registration, const CallOptions& call,
                const std::function<void(Instance&)>& edit);
  Status drain(const RegistrationPtr& registration, const DrainOptions& options);

 private:
  using Lock = std::unique_lock<std::mutex>;
  using Batch = std::vector<RegistrationPtr>;
  struct Due {
    Batch batch;
    RegistrationPtr refused;  // the one whose retry is the most overdue
    bool needs_session = false;
    TimePoint wake_at = kNever;  // when another registration becomes due
  };

  Status start_threads(bool with_health_checks);  // those that are not running yet; needs the mutex
  void work(const std::stop_token& stop);
  bool needs_session() override;
  void on_session(std::shared_ptr<SessionCore> session) override;
  void on_grant_failed(const Error& error) override;
  void on_session_lost(LeaseId lease) override;
  void give_up_lease(Lock& lock);
  bool drop_ended(Lock& lock);  // returns true if it has unlocked meanwhile
  void release_former_lease(Lock& lock);
  Due find_due() const;
  void settle(Lock& lock, Batch batch, const std::stop_token& stop);
  // These two drop the registrations from `batch` whose read fails.
  void read_overrides(Lock& lock, Batch& batch, const std::stop_token& stop);
  void look(Lock& lock, Batch& batch, const std::stop_token& stop);
  void on_found(RegistrationCore& own, const RangeResult& found, std::uint64_t epoch);
  void write(Lock& lock, const Batch& batch, const std::stop_token& stop);
  void mark_draining(Lock& lock, const Batch& batch, const std::stop_token& stop);
  void remove(Lock& lock, const Batch& batch, const std::stop_token& stop);
  void displaced(RegistrationCore& registration, const Instance& by);
  void read_watch(RegistrationCore& registration);
  std::function<void()> watch_listener(const RegistrationPtr& registration);
  void start_watches();
  void failed(RegistrationCore& registration, const Error& error);
  void report(RegistrationCore& registration, const Error& error);
  void set_state(RegistrationCore& registration, RegistrationState state, const std::string& why);
  void changed();
  Status wait(Lock& lock, TimePoint until, const std::stop_token& stop, const std::function<bool()>& ready);

  void check_health(const std::stop_token& stop);

  // Unlocks meanwhile.
  std::vector<Result<OpResult>> send(Lock& lock, const std::vector<Op>& ops, const std::stop_token& stop);

  const std::shared_ptr<Core> core_;
  const std::shared_ptr<SessionOpener> opener_;
  ReadPermissions permissions_;  // only the worker uses it
  OpBatcher batcher_{core_};     // likewise, until the end

  mutable std::mutex mutex_;
  std::condition_variable_any wake_;  // with changed()
  std::uint64_t changes_ = 0;
  std::vector<RegistrationPtr> registrations_;
  bool ended_ = false;
  bool left_ = false;                     // after the end: nothing is asked of the cluster for any registration
  std::shared_ptr<SessionCore> leaving_;  // after the end: whose lease is given back then
  std::shared_ptr<SessionCore> session_;
  std::shared_ptr<SessionCore> former_;  // lost, but its lease may still hold records
  bool lease_lost_ = false;
  std::deque<std::shared_ptr<StrayRecordGuard>> stray_guards_;  // oldest first
  RegistrationPtr checking_;                                    // whose health check runs now, on the health thread
  std::stop_source stop_;
  std::thread worker_;
  std::thread health_;
  std::thread::id health_id_;
  const OnClockMoved moved_{[this] {
    const std::scoped_lock lock(mutex_);
    wake_.notify_all();
  }};
};

void end_watch(RegistrationCore& registration);

// Marks the keys draining, then revokes the lease, which takes them out; in the background. `left`: they are marked, or
// were given up, and the lease is on its way.
void say_farewell(const OpBatcher& batcher, std::shared_ptr<SessionCore> session, const std::vector<Instance>& records,
                  std::function<void()> left);

}  // namespace conclave::inline v1::internal
