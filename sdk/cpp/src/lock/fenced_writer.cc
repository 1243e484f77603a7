#include "lock/fenced_writer.h"

#include <utility>

#include "codec/codec.h"
#include "lock/contenders.h"
#include "once/applied_txn.h"
#include "once/certain.h"

namespace conclave::inline v1::internal {

namespace {

constexpr const char* kUnreadableWrites = "the keys that commit_and_unlock writes";  // an entry of Denials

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
      marker_key_(hold.marker()),
      created_(hold.revision()),
      key_gone_(hold.aborted("was lost: its key is gone").error()),
      existed_at_(Revision{hold.verified()}),
      own_{.key = marker_key_, .version = marker_key_ == key_ ? 1 : 0, .value = hold.value(), .settled = true} {}

Result<TxnResult> FencedWriter::commit(const Txn& txn, const CallOptions& call) {
  if (!session_->held()) return fail(session_->loss());
  const Write write{txn, std::nullopt, deadline_of(call, session_->core().call_timeout()), call.stop};
  if (!has_writes(txn)) return without_marker(write, Effect::kNone);
  LocalQueue::Ticket ticket = turns_.try_enter({});
  if (ticket == 0) {
    if (auto result = with_spare_marker(write)) return std::move(*result);
    ticket = turns_.enter({});
  }
  auto result = in_turn(write, ticket);
  if (!result && marker_may_cause(result.error())) return without_marker(write, Effect::kOnce);
  return result;
}

Status FencedWriter::proclaim(const std::string& value, const CallOptions& call) {
  auto result =
      in_turn({Txn(), value, deadline_of(call, session_->core().call_timeout()), call.stop}, turns_.enter({}));
  return result ? Status{} : fail(std::move(result.error()));
}

Result<FencedWriter::Final> FencedWriter::commit_final(const Txn& txn, const CallOptions& call) {
  if (!session_->held()) return fail(session_->loss());
  Core& core = session_->core();
  const Write write{txn, std::nullopt, deadline_of(call, core.call_timeout()), call.stop};
  const auto alone = [&]() -> Result<Final> {
    return commit(txn, rest_of(write.deadline, write.stop)).map([](TxnResult result) {
      return Final{std::move(result), false};
    });
  };
  const Txn writes = final_writes(txn);
  Txn fenced = writes;
  fenced.when(compare::create_revision(key_) == created_);
  if (core.secrets() != nullptr && has_writes(txn)) {  // only with a password or TLS can there be a user
    if (core.denials().contains(kUnreadableWrites)) return alone();
    fenced.otherwise(require_readable_writes(txn));
  }
  auto sent = commit_repeatable(core, fenced, write.deadline, write.stop);
  if (sent) {
    if (!sent->result.succeeded && !sent->uncertain) return fail(key_gone_);
    auto result = sent->result.succeeded ? nested_result(sent->result)
                                         : resolve_final({writes, std::nullopt, write.deadline, write.stop});
    if (!result) return fail(std::move(result.error()));
    const bool witnessed = !always_puts(result->succeeded ? txn.then_ops() : txn.otherwise_ops());
    return Final{std::move(*result), !witnessed};
  }
  if (marker_may_cause(sent.error())) return alone();
  if (sent.error().outcome == Outcome::kMayHaveHappened || sent.error().detail.cause != ErrorCause::kRoleLacksAccess)
    return fail(std::move(sent.error()));
  auto separate = alone();
  if (separate && core.denials().add(kUnreadableWrites))
    core.log(LogLevel::kWarning,
             key_ + ": without read permission for the keys that it writes, commit_and_unlock takes two transactions");
  return separate;
}

Txn FencedWriter::final_writes(const Txn& txn) const {
  const auto ending = [this](const std::vector<Op>& branch) -> std::optional<Op> {
    if (!always_puts(branch)) return op::put(marker_key(key_), "", {.lease = session_->lease()});
    return marker_key_ != key_ ? std::optional(op::del(marker_key_)) : std::nullopt;
  };
  Txn writes;
  writes.then(op::txn(txn), op::del(key_));
  if (txn.compares().empty() || always_puts(txn.then_ops()) == always_puts(txn.otherwise_ops())) {
    if (auto last = ending(txn.then_ops())) writes.then(std::move(*last));
    return writes;
  }
  Txn same_branch;  // all compares see the state before the first write
  for (const Compare& compare : txn.compares()) same_branch.when(compare);
  if (auto last = ending(txn.then_ops())) same_branch.then(std::move(*last));
  if (auto last = ending(txn.otherwise_ops())) same_branch.otherwise(std::move(*last));
  writes.then(op::txn(std::move(same_branch)));
  return writes;
}

Result<TxnResult> FencedWriter::resolve_final(const Write& write) const {
  auto deleted_at = find_deletion(write);
  if (!deleted_at) return fail(unresolved(std::move(deleted_at.error())));
  auto applied = response_if_applied(session_->core(), write.txn, *deleted_at, write.deadline, write.stop);
  if (!applied) return fail(unresolved(std::move(applied.error())));
  if (const auto& response = *applied) return nested_result(*response);
  return fail(key_gone_);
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

// A new marker is unsettled, so a missing permission shows before the caller's transaction is sent.
std::optional<Result<TxnResult>> FencedWriter::with_spare_marker(const Write& write) {
  Core& core = session_->core();
  if (core.denials().contains(SpareMarkers::kPrefix)) return std::nullopt;
  auto spare = session_->spare_markers().take();
  if (!spare) return std::nullopt;
  CommitMarker& marker = *spare;
  const std::shared_ptr<void> release(nullptr, [&](std::nullptr_t) { session_->spare_markers().release(marker); });
  const Status settled = settle(marker, write);
  auto result = settled ? apply(marker, write) : fail(settled.error());
  if (result || result.error().outcome == Outcome::kMayHaveHappened) return result;
  const bool denied = result.error().detail.cause == ErrorCause::kRoleLacksAccess;
  if (!denied && !marker_may_cause(result.error())) return result;
  marker.settled = false;
  if (denied && !settled && core.denials().add(SpareMarkers::kPrefix))
    core.log(LogLevel::kWarning, std::string("without read and write permission for the prefix ") +
                                     SpareMarkers::kPrefix + ", the commits of one holder run one at a time");
  return std::nullopt;
}

Result<TxnResult> FencedWriter::in_turn(const Write& write, LocalQueue::Ticket ticket) {
  const std::shared_ptr<void> turn(nullptr, [&](std::nullptr_t) { turns_.leave({}, ticket); });
  if (!turns_.wait({}, ticket, write.deadline, write.stop)) {
    if (write.stop.stop_requested()) return fail(Code::kCancelled, "stopped by the caller");
    return fail(Code::kDeadlineExceeded, key_ + ": timed out waiting for an earlier commit");
  }
  if (auto settled = settle(own_, write); !settled) return fail(std::move(settled.error()));
  return apply(own_, write);
}

// An empty write uses up the version. Its outcome says nothing about the next write, which was not sent.
Status FencedWriter::settle(CommitMarker& marker, const Write& next) {
  if (marker.settled) return {};
  auto result = apply(marker, {Txn(), std::nullopt, next.deadline, next.stop});
  marker.settled = result.has_value();
  if (result) return {};
  result.error().outcome = usual_outcome(result.error().code);
  return fail(std::move(result.error()));
}

Txn FencedWriter::request(const CommitMarker& marker, const Write& write) const {
  Op mark = write.value || marker.version == 0
                ? op::put(marker.key, write.value.value_or(marker.value), {.lease = session_->lease()})
                : op::put(marker.key, "", {.ignore_value = true, .ignore_lease = true});
  Txn txn;
  txn.when(compare::create_revision(key_) == created_, compare::version(marker.key) == marker.version)
      .then(op::txn(write.txn), std::move(mark))
      .otherwise(op::get(key_), op::get(marker.key));
  return txn;
}

// Repeats only if the marker was changed by another client or by an abandoned request.
Result<TxnResult> FencedWriter::apply(CommitMarker& marker, const Write& write) {
  const auto failed = [&marker](Error error) {
    if (error.outcome == Outcome::kMayHaveHappened) marker.settled = false;
    return fail(std::move(error));
  };
  while (session_->held()) {
    auto sent = commit_repeatable(session_->core(), request(marker, write), write.deadline, write.stop);
    if (!sent) return failed(std::move(sent.error()));
    if (sent->result.succeeded) {
      ++marker.version;
      if (write.value) marker.value = *write.value;
      existed_at_ = sent->result.revision;
      return nested_result(sent->result);
    }
    const bool held = number(key_in(sent->result, 0).create_revision) == created_;
    const KeyValue stored = key_in(sent->result, 1);
    const bool current = held || (&marker != &own_ && stored.version != 0);  // a spare marker outlasts the holder
    Result<std::optional<TxnResult>> earlier = std::optional<TxnResult>();
    if (sent->uncertain) earlier = resolve(marker, write, current ? std::optional(stored) : std::nullopt);
    if (current) marker.version = stored.version;
    if (current && stored.version != 0) marker.value = stored.value;
    if (!earlier) return failed(unresolved(std::move(earlier.error())));
    if (auto& response = *earlier) return std::move(*response);
    if (!held) return fail(key_gone_);
  }
  return fail(session_->loss());
}

Result<std::optional<TxnResult>> FencedWriter::resolve(const CommitMarker& marker, const Write& write,
                                                       const std::optional<KeyValue>& stored) const {
  Core& core = session_->core();
  Result<KeyValue> state = stored.value_or(KeyValue{});
  if (!stored) {
    auto deleted_at = find_deletion(write);
    if (!deleted_at) return fail(std::move(deleted_at.error()));
    state = read_before(marker.key, *deleted_at, write);
  }
  while (state && state->version > marker.version + 1) state = read_before(marker.key, state->mod_revision, write);
  if (!state) return fail(std::move(state.error()));
  if (state->version < marker.version) return fail(Code::kUnavailable, marker.key + " was deleted or restored");
  if (state->version == marker.version || state->value != write.value.value_or(marker.value))
    return std::optional<TxnResult>();
  auto response = rebuild_response(core, write.txn, state->mod_revision, write.deadline, write.stop);
  if (!response) return fail(std::move(response.error()));
  return std::optional(std::move(*response));
}

// The search starts at a revision that has the key, because etcd drops a deletion at the compacted revision itself.
Result<Revision> FencedWriter::find_deletion(const Write& write) const {
  for (Revision from = existed_at_;;) {
    auto found = find_change(session_->core(), {.key = key_, .from = from, .puts = false}, write.deadline, write.stop,
                             [](const WatchBatch&) { return true; });
    if (!found) return fail(std::move(found.error()));
    const std::optional<Gap>& gap = found->gap;
    if (!gap) return found->revision;
    from = gap->resume;
    auto kept = read_before(key_, from, write);
    if (!kept) return fail(std::move(kept.error()));
    if (number(kept->create_revision) != created_) return fail(Code::kUnavailable, key_ + ": " + gap->reason);
  }
}

Result<KeyValue> FencedWriter::read_before(const std::string& key, Revision revision, const Write& write) const {
  auto found = read_range(session_->core(), {.key = key, .revision = Revision{number(revision) - 1}}, write.deadline,
                          write.stop);
  if (!found) return fail(std::move(found.error()));
  return found->kvs.empty() ? KeyValue{} : found->kvs.front();
}

}  // namespace conclave::inline v1::internal
