// The state of a Lock, MultiLock, Claim or Leadership.
#pragma once

#include <atomic>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "lock/fenced_writer.h"
#include "lock/hold.h"
#include "lock/ownership.h"
#include "session/session_lifetime.h"

namespace conclave::inline v1::internal {

// Its tasks keep it alive, so the keys are released after the last of them. Thread-safe.
class HeldKeys : public std::enable_shared_from_this<HeldKeys> {
 public:
  // `holds` has at least one, and all are of the same session. `session` is null inside a Candidate.
  HeldKeys(std::shared_ptr<SessionLifetime> session, Holds holds, MaxHold max_hold);
  ~HeldKeys();
  HeldKeys(const HeldKeys&) = delete;
  HeldKeys& operator=(const HeldKeys&) = delete;

  void start();

  Core& core() const { return ownership_->session().core(); }
  const std::vector<LockKey>& keys() const { return keys_; }
  const KeyValue& item() const { return *item_; }  // only for a claim
  const std::shared_ptr<Ownership>& ownership() const { return ownership_; }

  Task<Result<TxnResult>> commit(Txn txn, const CallOptions& call) {
    return observed(shared_from_this(), commit_while_held(std::move(txn), limit_of(call)));
  }
  Task<Status> proclaim(std::string value, const CallOptions& call) {
    return observed(shared_from_this(), proclaim_while_held(std::move(value), limit_of(call)));
  }
  // These two take effect on held() and on later calls before their task begins.
  Task<Result<TxnResult>> commit_and_release(Txn txn, const CallOptions& call);
  Task<Status> release(const CallOptions& call);

 private:
  // Permission to use `holds_`. If its task never runs, the keys stay as they were.
  using Releasing = Result<std::shared_ptr<void>>;

  // A caller that gets kAborted finds held() false and lost() fired.
  template <class T>
  static Task<Result<T>> observed(std::shared_ptr<HeldKeys> self, Task<Result<T>> task) {
    auto result = co_await Task<Result<T>>(std::move(task));
    if (!result && result.error().code == Code::kAborted) co_await self->ownership_->await_loss();
    co_return std::move(result);
  }

  Limit limit_of(const CallOptions& call) const { return {call, core().call_timeout()}; }
  Status check_usable() const;
  void release_if_overdue();
  Task<Result<TxnResult>> commit_while_held(Txn txn, Limit limit);
  Task<Status> proclaim_while_held(std::string value, Limit limit);
  Releasing begin_release();
  Task<Result<TxnResult>> commit_final(Releasing releasing, Txn txn, Limit limit);
  Task<Status> remove(Releasing releasing, Limit limit);
  void finish_release();
  void drop_holds();

  const std::shared_ptr<SessionLifetime> session_;
  const std::vector<LockKey> keys_;
  const std::shared_ptr<const KeyValue> item_;
  const HoldKind kind_;
  const TimePoint acquired_at_ = BootClock::now();
  const std::shared_ptr<Ownership> ownership_;
  const std::unique_ptr<FencedWriter> writer_;
  std::atomic<bool> releasing_{false};
  std::atomic<bool> released_{false};
  std::atomic<bool> expired_{false};  // released because it was overdue
  Loop::TimerId due_timer_ = 0;       // set by start()
  Holds holds_;                       // belongs to the call that set `releasing_`
};

// The Impl of those classes. Only this keeps the client running.
struct HeldHandle {
  HeldHandle(std::shared_ptr<Handle> client, std::shared_ptr<SessionLifetime> session, Holds holds,
             MaxHold max_hold = std::nullopt)
      : handle(std::move(client)), held(std::make_shared<HeldKeys>(std::move(session), std::move(holds), max_hold)) {
    held->start();
  }

  Core& core() const { return held->core(); }

  const std::shared_ptr<Handle> handle;  // null inside a Candidate, which has its own
  const std::shared_ptr<HeldKeys> held;
};

}  // namespace conclave::inline v1::internal
