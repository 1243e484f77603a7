#include "fallback/marked_writer.h"

#include <utility>

#include "client/calls/kv_tasks.h"
#include "fallback/applied_txn.h"
#include "fallback/receipts.h"
#include "lock/contenders.h"

namespace conclave::inline v1::internal {

namespace {

// A request that may still be applied leaves the marker's version open.
tl::unexpected<Error> abandon(CommitMarker& marker, Error error) {
  if (error.outcome == Outcome::kMayHaveHappened) {
    marker.settled = false;
    marker.unanswered = true;
  }
  return fail(std::move(error));
}

}  // namespace

void report_denied_markers(Core& core) {
  if (!core.denials().add(SpareMarkers::kPrefix)) return;
  core.log(LogLevel::kWarning, std::string("without read and write permission for the prefix ") +
                                   SpareMarkers::kPrefix +
                                   ", the commits of one holder run one at a time, and a late request can add a "
                                   "participant to a double barrier");
}

SpareMarker::SpareMarker(SessionCore& session) : markers_(session.spare_markers()) {
  if (session.core().denials().contains(SpareMarkers::kPrefix)) return;
  if (auto taken = markers_.take()) marker_ = std::make_unique<CommitMarker>(std::move(*taken));
}

SpareMarker::~SpareMarker() {
  if (marker_) markers_.release(std::move(*marker_));
}

MarkedWriter::MarkedWriter(const Holds& holds)
    : FencedWriter(holds),
      existed_at_(Revision{holds.front()->verified()}),
      own_{.key = first_.marker,
           .version = first_.marker == first_.key || proof_.has_marker() ? 1 : 0,
           .value = holds.front()->value(),
           .settled = true} {}

bool MarkedWriter::may_leave_witness(const Txn& txn) const { return !always_puts(txn); }

Task<Result<TxnResult>> MarkedWriter::commit(const Txn& txn, Limit limit) {
  if (!session_->held()) co_return fail(session_->loss_error());
  const Write write{txn, std::nullopt, limit};
  if (!has_writes(txn)) co_return co_await send_fenced(txn, limit, Purpose::kApplication);
  std::optional<Turn> turn = turns_.try_enter("");
  if (!turn) {
    auto spared = co_await with_spare_marker(write);
    if (spared) co_return std::move(*spared);
    turn = turns_.enter("");
  }
  auto result = co_await in_turn(write, *turn);
  if (result || !addition_may_cause(result.error())) co_return std::move(result);
  own_.settled = false;  // `txn` may write the marker's key
  result = co_await send_fenced(txn, limit, Purpose::kApplication);
  if (!result && result.error().outcome == Outcome::kMayHaveHappened) own_.exclusive = false;
  co_return std::move(result);
}

Task<Status> MarkedWriter::proclaim(const std::string& value, Limit limit) {
  const Txn nothing;
  const Write write{nothing, value, limit};
  const Turn turn = turns_.enter("");
  auto result = co_await in_turn(write, turn);
  co_return result ? Status() : fail(std::move(result.error()));
}

Task<Result<FencedWriter::Final>> MarkedWriter::commit_final(const Txn& txn, Limit limit) {
  if (!session_->held()) co_return fail(session_->loss_error());
  Core& core = session_->core();
  const Txn writes = final_writes(txn);
  Txn request = fenced(writes);
  if (keys_.size() > 1 || !proof_.empty() || item_) {
    for (const LockKey& key : keys_) request.otherwise(op::get(key.key));
  }
  if (core.secrets() != nullptr && has_writes(txn)) {  // only with a password or TLS can there be a user
    if (core.denials().contains(kUnreadableWrites)) co_return co_await commit_only(txn, limit);
    request.otherwise(require_readable_writes(txn));
  }
  auto sent = co_await commit_repeatable(core, request, limit);
  if (sent) {
    Result<TxnResult> result = fail(key_gone_);
    // An earlier attempt that was applied has deleted all keys.
    const std::size_t intact = count_intact(sent->result);
    if (sent->result.succeeded) {
      result = nested_result(sent->result);
    } else if (sent->uncertain && intact == 0) {
      result = co_await resolve_final(writes, limit);
    } else if (sent->uncertain && intact == keys_.size()) {
      result = fail(unresolved(key_gone_));  // an older key is back; a late copy can be applied once it has left
    }
    if (!result) co_return fail(std::move(result.error()));
    const bool witnessed = !always_puts(result->succeeded ? txn.then_ops() : txn.otherwise_ops());
    co_return Final(std::move(*result), !witnessed);
  }
  if (addition_may_cause(sent.error())) co_return co_await commit_only(txn, limit);
  if (sent.error().outcome == Outcome::kMayHaveHappened || sent.error().detail.cause != ErrorCause::kRoleLacksAccess)
    co_return fail(std::move(sent.error()));
  auto separate = co_await commit_only(txn, limit);
  if (separate && core.denials().add(kUnreadableWrites))
    core.log(
        LogLevel::kWarning,
        first_.key + ": without read permission for the keys that it writes, commit_and_unlock takes two transactions");
  co_return std::move(separate);
}

Txn MarkedWriter::final_writes(const Txn& txn) const {
  const auto ending = [this](const std::vector<Op>& branch) -> std::optional<Op> {
    if (!always_puts(branch)) return op::put(marker_key(first_.key), "", {.lease = session_->lease()});
    return first_.marker != first_.key ? std::optional(op::del(first_.marker)) : std::nullopt;
  };
  Txn writes;
  writes.then(op::txn(txn));
  for (const LockKey& key : keys_) writes.then(op::del(key.key));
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

Task<Result<TxnResult>> MarkedWriter::resolve_final(const Txn& writes, Limit limit) const {
  auto deleted_at = co_await find_deletion(limit);
  if (!deleted_at) co_return fail(unresolved(std::move(deleted_at.error())));
  auto applied = co_await response_if_applied(session_->core(), writes, *deleted_at, limit);
  if (!applied) co_return fail(unresolved(std::move(applied.error())));
  if (const auto& response = *applied) co_return nested_result(*response);
  co_return fail(key_gone_);
}

// A new marker is unsettled, so a missing permission shows before the caller's transaction is sent.
Task<std::optional<Result<TxnResult>>> MarkedWriter::with_spare_marker(const Write& write) {
  const SpareMarker spare(*session_);
  if (!spare) co_return std::nullopt;
  CommitMarker& marker = *spare;
  const Status settled = co_await settle(marker, write.limit);
  Result<TxnResult> result;
  if (settled) {
    result = co_await apply(marker, write);
  } else {
    result = fail(settled.error());
  }
  if (result || result.error().outcome == Outcome::kMayHaveHappened) co_return std::optional(std::move(result));
  if (marker.spent) co_return std::nullopt;
  const bool denied = result.error().detail.cause == ErrorCause::kRoleLacksAccess;
  if (!denied && !addition_may_cause(result.error())) co_return std::optional(std::move(result));
  marker.settled = false;
  if (denied && !settled) report_denied_markers(session_->core());
  co_return std::nullopt;
}

Task<Result<TxnResult>> MarkedWriter::in_turn(const Write& write, const Turn& turn) {
  Status ready = co_await await_turn(turn, write.limit);
  if (ready) ready = co_await settle(own_, write.limit);
  if (!ready) co_return fail(std::move(ready.error()));
  co_return co_await apply(own_, write);
}

// An empty write uses up the version. Its outcome says nothing about the next write, which was not sent.
Task<Status> MarkedWriter::settle(CommitMarker& marker, Limit limit) {
  if (marker.settled) co_return Status();
  const Txn nothing;
  const Write write{nothing, std::nullopt, limit};
  auto result = co_await apply(marker, write);
  marker.settled = result.has_value();
  if (result) co_return Status();
  result.error().outcome = usual_outcome(result.error().code);
  co_return fail(std::move(result.error()));
}

Txn MarkedWriter::request(const CommitMarker& marker, const Write& write) const {
  // Only the holder's own key can have a large value. For other keys, ignore_value would make the commit wait with
  // large writes, because the fence does not compare their create revision.
  const bool keeps_value = !write.value && marker.key == first_.key;
  PutOptions options{.ignore_value = keeps_value, .ignore_lease = !write.value && marker.version != 0};
  if (!options.ignore_lease) options.lease = session_->lease();
  Op mark = op::put(marker.key, keeps_value ? "" : write.value.value_or(marker.value), std::move(options));
  Txn txn = fenced(Txn());
  txn.when(compare::version(marker.key) == marker.version).then(op::txn(write.txn), std::move(mark));
  for (const LockKey& key : keys_) txn.otherwise(op::get(key.key));
  txn.otherwise(op::get(marker.key));
  return txn;
}

std::size_t MarkedWriter::count_intact(const TxnResult& refused) const {
  std::size_t intact = 0;
  while (intact < keys_.size() && number(key_in(refused, intact).create_revision) == keys_[intact].created) ++intact;
  return intact;
}

// Repeats only if the marker was changed by another client or by an abandoned request.
Task<Result<TxnResult>> MarkedWriter::apply(CommitMarker& marker, const Write& write) {
  while (session_->held()) {
    if (gone_) co_return fail(key_gone_);
    auto sent = co_await commit_repeatable(session_->core(), request(marker, write), write.limit);
    if (!sent) co_return abandon(marker, std::move(sent.error()));
    marker.unanswered = marker.unanswered || sent->uncertain;
    if (sent->result.succeeded) {
      ++marker.version;
      if (write.value) marker.value = *write.value;
      existed_at_ = sent->result.revision;
      co_return nested_result(sent->result);
    }
    const std::size_t intact = count_intact(sent->result);
    if (intact < keys_.size()) gone_ = true;
    std::optional<KeyValue> stored = key_in(sent->result, keys_.size());
    if (intact == keys_.size() && stored->version == marker.version) {
      gone_ = true;  // an older key is back; a late copy can be applied once it has left
      co_return abandon(marker, sent->uncertain ? unresolved(key_gone_) : key_gone_);
    }
    if (intact == 0 && (&marker == &own_ || stored->version == 0))
      stored.reset();  // a spare marker outlasts the holder
    Result<std::optional<TxnResult>> earlier = std::optional<TxnResult>();
    if (sent->uncertain) earlier = co_await resolve(marker, write, stored);
    if (stored) marker.refused_at(stored->version);
    if (marker.spent && &marker == &own_) gone_ = true;
    if (stored && stored->version != 0) marker.value = stored->value;
    if (!earlier) co_return abandon(marker, unresolved(std::move(earlier.error())));
    if (auto& response = *earlier) co_return std::move(*response);
    if (intact < keys_.size() || marker.spent) co_return fail(key_gone_);
  }
  co_return fail(session_->loss_error());
}

Task<Result<std::optional<TxnResult>>> MarkedWriter::resolve(const CommitMarker& marker, const Write& write,
                                                             const std::optional<KeyValue>& stored) const {
  Result<KeyValue> state = stored.value_or(KeyValue());
  if (!stored) {
    auto deleted_at = co_await find_deletion(write.limit);
    if (!deleted_at) co_return fail(std::move(deleted_at.error()));
    state = co_await read_before(marker.key, *deleted_at, write.limit);
  }
  while (state && state->version > marker.version + 1) {
    const Revision rewritten_at = state->mod_revision;
    state = co_await read_before(marker.key, rewritten_at, write.limit);
  }
  if (!state) co_return fail(std::move(state.error()));
  if (state->version < marker.version) co_return fail(Code::kUnavailable, marker.key + " was deleted or restored");
  if (state->version == marker.version || state->value != write.value.value_or(marker.value))
    co_return std::optional<TxnResult>();
  if (!marker.exclusive) co_return fail(Code::kUnavailable, "an unanswered commit may also have written " + marker.key);
  auto response = co_await rebuild_response(session_->core(), write.txn, marker.key, state->mod_revision, write.limit);
  if (!response) co_return fail(std::move(response.error()));
  co_return std::optional(std::move(*response));
}

// The search starts at a revision that has the key, because etcd drops a deletion at the compacted revision itself.
Task<Result<Revision>> MarkedWriter::find_deletion(Limit limit) const {
  WatchOptions deletions{.key = first_.key, .from = existed_at_, .puts = false};
  while (true) {
    auto found = co_await find_change(session_->core(), deletions, limit, nullptr);
    if (!found) co_return fail(std::move(found.error()));
    if (!found->gap) co_return found->revision;
    const Gap gap = *found->gap;
    deletions.from = gap.resume;
    auto kept = co_await read_before(first_.key, gap.resume, limit);
    if (!kept) co_return fail(std::move(kept.error()));
    if (number(kept->create_revision) != first_.created)
      co_return fail(Code::kUnavailable, first_.key + ": " + gap.reason);
  }
}

Task<Result<KeyValue>> MarkedWriter::read_before(const std::string& key, Revision revision, Limit limit) const {
  const RangeOptions past{.key = key, .revision = Revision{number(revision) - 1}};
  auto found = co_await read_range(session_->core(), past, limit);
  if (!found) co_return fail(std::move(found.error()));
  co_return found->kvs.empty() ? KeyValue() : found->kvs.front();
}

}  // namespace conclave::inline v1::internal
