#include "lock/held_keys.h"

#include "lock/write_protocol.h"
#include "runtime/invariant.h"
#include "runtime/weak_call.h"

namespace conclave::inline v1::internal {

namespace {

Task<Result<FencedWriter::Final>> commit_final_when_ready(FencedWriter& writer, const Txn& txn, const Limit& limit) {
  Status ready = co_await writer.prepare(limit);
  if (!ready) co_return fail(std::move(ready.error()));
  co_return co_await writer.commit_final(txn, limit);
}

}  // namespace

HeldKeys::HeldKeys(std::shared_ptr<SessionLifetime> session, Holds holds, MaxHold max_hold)
    : session_(std::move(session)),
      keys_(keys_of(holds)),
      item_(holds.front()->item()),
      kind_(holds.front()->kind()),
      ownership_(std::make_shared<Ownership>(holds, max_hold)),
      writer_(known_protocol(core()).writer(holds)),
      holds_(std::move(holds)) {}

HeldKeys::~HeldKeys() {
  if (due_timer_ != 0) core().loop().cancel(due_timer_);
  finish_release();
}

void HeldKeys::start() {
  ownership_->start();
  if (ownership_->due_at() != kNever)
    due_timer_ = core().loop().at(ownership_->due_at(), weak_call(this, &HeldKeys::release_if_overdue));
}

// Reads the clock, because a process that continues after a pause may commit before its timers have run.
Status HeldKeys::check_usable() const {
  const bool released = released_;
  if (expired_ || (!released && ownership_->overdue()))
    return fail(Code::kAborted, name_of(kind_) + ("was lost: " + ownership_->why()));
  if (!released) return {};
  return fail(Code::kAborted, name_of(kind_) + std::string(item_ ? "was completed or released" : "was released"));
}

// A call that is releasing the keys repeats this when it ends.
void HeldKeys::release_if_overdue() {
  if (!ownership_->overdue() || releasing_.exchange(true)) return;
  expired_ = true;
  ownership_->gone();
  finish_release();
}

Task<Result<TxnResult>> HeldKeys::commit_while_held(Txn txn, Limit limit) {
  if (auto usable = check_usable(); !usable) co_return fail(std::move(usable.error()));
  Status ready = co_await writer_->prepare(limit);
  if (!ready) co_return fail(std::move(ready.error()));
  co_return co_await writer_->commit(txn, limit);
}

Task<Status> HeldKeys::proclaim_while_held(std::string value, Limit limit) {
  if (auto usable = check_usable(); !usable) co_return fail(std::move(usable.error()));
  co_return co_await writer_->proclaim(value, limit);
}

HeldKeys::Releasing HeldKeys::begin_release() {
  if (core().forked()) return fail(Core::forked_error());
  if (!check_usable() || releasing_.exchange(true)) {
    if (auto usable = check_usable(); !usable) return fail(std::move(usable.error()));
    return fail(Code::kFailedPrecondition, keys_.front().key + ": another call is releasing it");
  }
  ownership_->suspend();
  return std::shared_ptr<void>(nullptr, [self = shared_from_this()](std::nullptr_t) {
    self->ownership_->resume();
    self->releasing_ = self->released_.load();
    self->release_if_overdue();
  });
}

Task<Status> HeldKeys::release(const CallOptions& call) {
  return observed(shared_from_this(), remove(begin_release(), limit_of(call)));
}

Task<Result<TxnResult>> HeldKeys::commit_and_release(Txn txn, const CallOptions& call) {
  return observed(shared_from_this(), commit_final(begin_release(), std::move(txn), limit_of(call)));
}

Task<Result<TxnResult>> HeldKeys::commit_final(Releasing releasing, Txn txn, Limit limit) {
  if (!releasing) co_return fail(std::move(releasing.error()));
  CONCLAVE_INVARIANT(releasing_ && !released_);
  if (writer_->may_leave_witness(txn)) holds_.front()->expect_witness();
  auto done = co_await commit_final_when_ready(*writer_, txn, limit);
  if (!done && done.error().outcome != Outcome::kMayHaveHappened) {
    if (done.error().code == Code::kAborted) drop_holds();  // the session's next caller gets its turn
    co_return fail(std::move(done.error()));
  }
  if (done && !done->deleted) {
    ownership_->end();
    const std::vector<Op> nothing_else;
    // The transaction is applied, whatever happens to the keys.
    (void)co_await Hold::remove(holds_, nothing_else, limit);
  } else if (done) {
    for (const auto& hold : holds_) hold->removed_by_commit();
  }
  finish_release();
  if (!done) co_return fail(std::move(done.error()));
  co_return std::move(done->result);
}

Task<Status> HeldKeys::remove(Releasing releasing, Limit limit) {
  if (!releasing) co_return fail(std::move(releasing.error()));
  ownership_->end();
  const std::vector<Op> nothing_else;
  Status removed = co_await Hold::remove(holds_, nothing_else, limit);
  if (!removed && removed.error().code == Code::kAborted) ownership_->log_loss();
  finish_release();
  co_return removed;
}

void HeldKeys::finish_release() {
  ownership_->end();
  drop_holds();
}

// An unconfirmed removal continues in the background.
void HeldKeys::drop_holds() {
  if (released_.exchange(true)) return;
  CONCLAVE_INVARIANT(holds_.size() == keys_.size() && !ownership_->held());
  core().metrics().held(metric_kind(kind_), BootClock::now() - acquired_at_);
  holds_.clear();
}

}  // namespace conclave::inline v1::internal
