#include "lock/fenced_writer.h"

#include <algorithm>
#include <variant>

#include "client/calls/kv_tasks.h"
#include "client/calls/waits.h"

namespace conclave::inline v1::internal {

FencedWriter::FencedWriter(const Holds& holds)
    : session_(holds.front()->session().shared_from_this()),
      keys_(keys_of(holds)),
      item_(holds.front()->item()),
      proof_(holds),
      key_gone_(holds.front()
                    ->aborted(item_ ? "was lost: its item or its key is gone" : "was lost: its key is gone")
                    .error()) {}

Task<Status> FencedWriter::prepare(Limit limit) {
  if (proof_.complete()) co_return Status();
  if (!session_->held()) co_return fail(session_->loss_error());
  const Txn request = proof_.request();
  auto sent = co_await commit_repeatable(session_->core(), request, limit);
  if (sent) co_return proof_.on_response(sent->result) ? Status() : fail(key_gone_);
  if (addition_may_cause(sent.error())) co_return Status();  // out of space: reads and deletes must remain possible
  sent.error().outcome = usual_outcome(sent.error().code);   // the caller's transaction was not sent
  co_return fail(std::move(sent.error()));
}

Txn FencedWriter::with_tokens(Txn txn) const {
  for (const LockKey& key : keys_) txn.when(compare::create_revision(key.key) == key.created);
  if (item_) txn.when(compare::mod_revision(item_->key) == first_.created);
  return txn;
}

Txn FencedWriter::fenced(Txn txn) const { return proof_.added_to(with_tokens(std::move(txn))); }

Task<Result<TxnResult>> FencedWriter::send_fenced(const Txn& txn, Limit limit, Purpose purpose) const {
  if (!session_->held()) co_return fail(session_->loss_error());
  Txn body;
  body.then(Op{std::shared_ptr<const Txn>(std::shared_ptr<void>(), &txn)});  // refers to `txn` without copying it
  // The linearizable range keeps a member from checking ownership against its local, possibly stale, state.
  if (!has_writes(txn)) body.otherwise(op::range({.key = first_.key, .count_only = true}));
  Txn request = fenced(body);
  auto sent = co_await commit_txn(session_->core(), request, Effect::kOnce, limit, purpose);
  if (!sent && !proof_.empty() && addition_may_cause(sent.error())) {
    request = with_tokens(body);
    sent = co_await commit_txn(session_->core(), request, Effect::kOnce, limit, purpose);
  }
  if (!sent) co_return fail(std::move(sent.error()));
  if (!sent->result.succeeded) co_return fail(key_gone_);
  co_return nested_result(std::move(sent->result));
}

Task<Result<FencedWriter::Final>> FencedWriter::commit_only(const Txn& txn, Limit limit) {
  auto result = co_await commit(txn, limit);
  if (!result) co_return fail(std::move(result.error()));
  co_return Final(std::move(*result), false);
}

Task<Status> FencedWriter::await_turn(const Turn& turn, Limit limit) const {
  Status ready = co_await wait_for(session_->core(), turn.reached, limit);
  if (ready) co_return ready;
  co_return fail(explain_timeout(std::move(ready.error()), first_.key + ": timed out waiting for an earlier commit"));
}

Result<TxnResult> nested_result(TxnResult outer) {
  TxnResult* inner = outer.results.empty() ? nullptr : std::get_if<TxnResult>(&outer.results.front().value);
  if (inner != nullptr) return std::move(*inner);
  return fail(Code::kInternal, "the server's response has no transaction", Outcome::kMayHaveHappened);
}

bool FencedWriter::addition_may_cause(const Error& error) {
  const ErrorCause cause = error.detail.cause;
  return error.outcome != Outcome::kMayHaveHappened &&
         (error.code == Code::kInvalidArgument || error.code == Code::kResourceExhausted) &&
         (cause == ErrorCause::kOther || cause == ErrorCause::kTooManyChanges);
}

bool has_writes(const Txn& txn) {
  const auto writes = [](const Op& op) {
    const auto* nested = std::get_if<std::shared_ptr<const Txn>>(&op.what);
    return nested != nullptr ? has_writes(**nested) : !std::holds_alternative<RangeOptions>(op.what);
  };
  return std::ranges::any_of(txn.then_ops(), writes) || std::ranges::any_of(txn.otherwise_ops(), writes);
}

}  // namespace conclave::inline v1::internal
