#include "lock/held_key.h"

#include <utility>

#include "once/applied_txn.h"

namespace conclave::inline v1::internal {

HeldKey::HeldKey(std::shared_ptr<Handle> client, std::unique_ptr<Hold> acquired)
    : handle(std::move(client)),
      token(Token{acquired->revision()}),
      key(acquired->key()),
      ownership(std::make_shared<Ownership>(*acquired)),
      writer(*acquired),
      hold_(std::move(acquired)) {
  ownership->start();
}

Status HeldKey::check_usable(const char* released_message) const {
  if (ownership->session().core().forked()) return fail(Core::forked_error());
  return released_ ? fail(Code::kAborted, released_message) : Status{};
}

Status HeldKey::release(const char* released_message, const CallOptions& call) {
  if (auto begun = begin_release(released_message); !begun) return begun;
  return ownership->observe(remove(call));
}

Result<TxnResult> HeldKey::commit_and_release(const char* released_message, const Txn& txn, const CallOptions& call) {
  if (auto begun = begin_release(released_message); !begun) return fail(std::move(begun.error()));
  const TimePoint deadline = deadline_of(call, ownership->session().core().call_timeout());
  ownership->suspend();
  if (!always_puts({op::txn(txn)})) hold_->expect_witness();
  auto done = writer.commit_final(txn, call);
  if (!done && done.error().outcome != Outcome::kMayHaveHappened) {
    if (done.error().code == Code::kAborted) {  // as in release(), the session's next caller gets its turn
      released_ = true;
      hold_ = nullptr;
    }
    ownership->resume();
    releasing_ = released_.load();
    return ownership->observe<TxnResult>(fail(std::move(done.error())));
  }
  if (done && !done->deleted) {
    (void)remove(rest_of(deadline, call.stop));  // the transaction is applied, whatever happens to the key
  } else {
    if (done) hold_->removed_by_commit();
    finish_release();
  }
  if (!done) return fail(std::move(done.error()));
  return std::move(done->result);
}

Status HeldKey::begin_release(const char* released_message) {
  if (auto usable = check_usable(released_message); !usable) return usable;
  if (!releasing_.exchange(true)) return {};
  return fail(Code::kFailedPrecondition, key + ": another call is releasing it");
}

Status HeldKey::remove(const CallOptions& call) {
  ownership->end();
  auto removed = hold_->remove(call);
  finish_release();
  return removed;
}

void HeldKey::finish_release() {
  ownership->end();
  released_ = true;
  hold_ = nullptr;  // an unconfirmed removal continues in the background
}

}  // namespace conclave::inline v1::internal
