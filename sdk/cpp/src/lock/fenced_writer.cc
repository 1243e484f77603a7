#include "lock/fenced_writer.h"

#include <utility>

#include "codec/codec.h"
#include "once/applied_txn.h"
#include "once/certain.h"

namespace conclave::inline v1::internal {

namespace {

Result<TxnResult> nested_result(const TxnResult& outer) {
  const TxnResult* inner = outer.results.empty() ? nullptr : outer.results.front().txn();
  if (inner != nullptr) return *inner;
  return fail(Code::kInternal, "the server's response has no transaction", Outcome::kMayHaveHappened);
}

// A missing key has version 0.
KeyValue key_in(const TxnResult& result, std::size_t index) {
  const RangeResult* range = index < result.results.size() ? result.results[index].range() : nullptr;
  return range == nullptr || range->kvs.empty() ? KeyValue{} : range->kvs.front();
}

// The marker makes a valid transaction invalid if that writes the holder's key itself, is at a size limit, or only
// deletes while the cluster is out of space.
bool marker_may_cause(const Error& error) {
  const ErrorCause cause = error.detail.cause;
  return error.outcome != Outcome::kMayHaveHappened &&
         (error.code == Code::kInvalidArgument || error.code == Code::kResourceExhausted) &&
         (cause == ErrorCause::kOther || cause == ErrorCause::kTooManyChanges);
}

}  // namespace

FencedWriter::FencedWriter(const Hold& hold)
    : session_(hold.session().shared_from_this()),
      key_(hold.key()),
      marker_(hold.marker()),
      created_(hold.revision()),
      key_gone_(hold.aborted("was lost: its key is gone").error()),
      version_(marker_ == key_ ? 1 : 0),
      value_(hold.value()),
      existed_at_(Revision{hold.verified()}) {}

Result<TxnResult> FencedWriter::commit(const Txn& txn, const CallOptions& call) {
  if (!session_->held()) return fail(session_->loss());
  const Write write{txn, std::nullopt, deadline_of(call, session_->core().call_timeout()), call.stop};
  if (!has_writes(txn)) return without_marker(write, Effect::kNone);
  auto result = in_turn(write);
  if (!result && marker_may_cause(result.error())) return without_marker(write, Effect::kOnce);
  return result;
}

Status FencedWriter::proclaim(const std::string& value, const CallOptions& call) {
  auto result = in_turn({Txn(), value, deadline_of(call, session_->core().call_timeout()), call.stop});
  return result ? Status{} : fail(std::move(result.error()));
}

Result<TxnResult> FencedWriter::without_marker(const Write& write, Effect effect) const {
  Core& core = session_->core();
  // The linearizable range keeps a member from checking ownership against its local, possibly stale, state.
  Txn fenced;
  fenced.when(compare::create_revision(key_) == created_)
      .then(op::txn(write.txn))
      .otherwise(op::range({.key = key_, .count_only = true}));
  auto reply = core.call(path::kTxn, encode_txn(fenced, core.keys()), effect, rest_of(write.deadline, write.stop));
  if (!reply) return fail(std::move(reply.error()));
  auto result = decode_txn(reply->json, core.keys());
  if (!result) return result;
  if (!result->succeeded) return fail(key_gone_);
  return nested_result(*result);
}

Result<TxnResult> FencedWriter::in_turn(const Write& write) {
  const LocalQueue::Ticket ticket = turns_.enter({});
  const std::shared_ptr<void> turn(nullptr, [&](std::nullptr_t) { turns_.leave({}, ticket); });
  if (!turns_.wait({}, ticket, write.deadline, write.stop)) {
    if (write.stop.stop_requested()) return fail(Code::kCancelled, "stopped by the caller");
    return fail(Code::kDeadlineExceeded, key_ + ": timed out waiting for an earlier commit");
  }
  if (unsettled_) {  // an empty write uses up the version
    auto settled = apply({Txn(), std::nullopt, write.deadline, write.stop});
    if (!settled) {
      settled.error().outcome = usual_outcome(settled.error().code);
      return settled;
    }
  }
  auto result = apply(write);
  unsettled_ = !result && result.error().outcome == Outcome::kMayHaveHappened;
  return result;
}

Txn FencedWriter::request(const Write& write) const {
  Op mark = write.value || version_ == 0 ? op::put(marker_, write.value.value_or(value_), {.lease = session_->lease()})
                                         : op::put(marker_, "", {.ignore_value = true, .ignore_lease = true});
  Txn txn;
  txn.when(compare::create_revision(key_) == created_, compare::version(marker_) == version_)
      .then(op::txn(write.txn), std::move(mark))
      .otherwise(op::get(key_), op::get(marker_));
  return txn;
}

// Repeats only if the marker was changed by another client or by an abandoned request.
Result<TxnResult> FencedWriter::apply(const Write& write) {
  while (session_->held()) {
    auto sent = commit_repeatable(session_->core(), request(write), write.deadline, write.stop);
    if (!sent) return fail(std::move(sent.error()));
    if (sent->result.succeeded) {
      ++version_;
      if (write.value) value_ = *write.value;
      existed_at_ = sent->result.revision;
      return nested_result(sent->result);
    }
    const bool held = number(key_in(sent->result, 0).create_revision) == created_;
    const KeyValue marker = key_in(sent->result, 1);
    if (!held && !sent->uncertain) return fail(key_gone_);
    Result<std::optional<TxnResult>> earlier = std::optional<TxnResult>();
    if (sent->uncertain) earlier = resolve(write, held ? std::optional(marker) : std::nullopt);
    if (held) version_ = marker.version;
    if (held && version_ != 0) value_ = marker.value;
    if (!earlier) return fail(unresolved(std::move(earlier.error())));
    if (auto& response = *earlier) return std::move(*response);
    if (!held) return fail(key_gone_);
  }
  return fail(session_->loss());
}

Result<std::optional<TxnResult>> FencedWriter::resolve(const Write& write, std::optional<KeyValue> marker) const {
  Core& core = session_->core();
  Result<KeyValue> state = marker.value_or(KeyValue{});
  if (!marker) {
    auto deletion =
        find_change(core, {.key = key_, .from = Revision{number(existed_at_) + 1}, .puts = false}, write.deadline,
                    write.stop, [](const WatchBatch& batch) { return !batch.events.empty(); });
    if (!deletion) return fail(std::move(deletion.error()));
    state = marker_before(deletion->revision, write);
  }
  while (state && state->version > version_ + 1) state = marker_before(state->mod_revision, write);
  if (!state) return fail(std::move(state.error()));
  if (state->version < version_) return fail(Code::kUnavailable, marker_ + " was deleted or restored");
  if (state->version == version_ || state->value != write.value.value_or(value_)) return std::optional<TxnResult>();
  auto response = rebuild_response(core, write.txn, state->mod_revision, write.deadline, write.stop);
  if (!response) return fail(std::move(response.error()));
  return std::optional(std::move(*response));
}

Result<KeyValue> FencedWriter::marker_before(Revision revision, const Write& write) const {
  auto found = read_range(session_->core(), {.key = marker_, .revision = Revision{number(revision) - 1}},
                          write.deadline, write.stop);
  if (!found) return fail(std::move(found.error()));
  return found->kvs.empty() ? KeyValue{} : found->kvs.front();
}

}  // namespace conclave::inline v1::internal
