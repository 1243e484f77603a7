#include "fallback/receipts.h"

#include <utility>

#include "runtime/random.h"
#include "watch/scoped_watch.h"

namespace conclave::inline v1::internal {

namespace {

constexpr std::size_t kReceiptDigits = 16;
constexpr int kSilentSearchesMax = 3;

const KeyValue* only_key(const OpResult& result) {
  const RangeResult* range = result.range();
  return range != nullptr && !range->kvs.empty() ? &range->kvs.front() : nullptr;
}

Compare receipt_is_unchanged(const Change& change) {
  return compare::mod_revision(change.receipt) < conclave::number(change.seen) + 1;
}

// The first change of the key after it was seen decides, and the receipt of that revision is its author's.
Task<Result<bool>> was_ours(Core& core, const Change& change, const std::string& number, Limit limit) {
  WatchOptions first{.key = change.key, .from = Revision{conclave::number(change.seen) + 1}};
  // A client that writes no receipts may have created and deleted a missing key, after which our request fits again.
  // The first new receipt decides then. If there is none, this one bars the request.
  if (change.modified == Revision{} && change.receipt != change.key) {
    const Txn bar = Txn().when(receipt_is_unchanged(change)).then(op::put(change.receipt, ""));
    auto barred = co_await commit_repeatable(core, bar, limit);
    if (!barred) co_return fail(std::move(barred.error()));
    first.key = change.receipt;
    first.deletes = false;
  }
  auto batch = co_await find_change(core, first, limit, nullptr);
  if (!batch) co_return fail(std::move(batch.error()));
  if (batch->gap) co_return fail(Code::kUnavailable, change.key + ": the history is compacted");
  const RangeOptions then{.key = change.receipt, .revision = batch->revision};
  auto receipt = co_await read_range(core, then, limit);
  if (!receipt) co_return fail(std::move(receipt.error()));
  if (!receipt->kvs.empty() && receipt->kvs.front().value == number) co_return true;
  const KeyValue known{.key = change.key, .mod_revision = change.modified};
  Status same = co_await confirm_seen(core, known, change.seen, limit);
  if (!same) co_return fail(std::move(same.error()));
  co_return false;
}

Txn with_receipt(const Change& change, const std::string& number) {
  Txn txn = txn_of(change);
  // A key can be missing again after a deletion, but the receipt still shows that it has existed.
  if (change.modified == Revision{}) txn.when(receipt_is_unchanged(change));
  txn.then(op::put(change.receipt, number)).otherwise(op::get(change.receipt));
  return txn;
}

}  // namespace

// The history is sent at once, so a silent stream is replaced. If several that a member has accepted stay silent, a
// restore has removed the change.
Task<Result<WatchBatch>> find_change(Core& core, WatchOptions options, Limit limit,
                                     std::function<bool(const WatchBatch&)> wanted) {
  std::optional<ScopedWatch> watch;
  int silent_searches = 0;
  while (true) {
    if (!watch) watch.emplace(core, options);
    auto batch = co_await (*watch)->next(limit.until(after(core.step_timeout() / 2)));
    if (batch && wanted && !wanted(*batch)) {
      if (!batch->events.empty()) options.from = Revision{number(batch->revision) + 1};
      continue;
    }
    if (batch || batch.error().code != Code::kDeadlineExceeded || limit.expired()) co_return batch;
    if ((*watch)->ready() && ++silent_searches == kSilentSearchesMax)
      co_return fail(Code::kUnavailable, options.key + ": the change is not in the history; was the cluster restored?");
    watch.reset();
  }
}

Task<Status> confirm_seen(Core& core, const KeyValue& known, Revision seen, Limit limit) {
  const RangeOptions then{.key = known.key, .revision = seen, .keys_only = known.value.empty()};
  auto found = co_await read_range(core, then, limit);
  if (!found) co_return fail(std::move(found.error()));
  const KeyValue stored = found->kvs.empty() ? KeyValue() : found->kvs.front();
  if (stored.mod_revision == known.mod_revision && stored.value == known.value) co_return Status();
  co_return fail(Code::kUnavailable, known.key + ": the history has changed; was the cluster restored?");
}

Error unresolved(Error cause) {
  cause.outcome = Outcome::kMayHaveHappened;
  cause.message = "a response was lost, and the outcome cannot be determined: " + cause.message;
  return cause;
}

Task<Result<Changed>> change_with_receipt(Core& core, const Change& change, Limit limit) {
  const std::string number = random_hex(kReceiptDigits);
  auto committed = co_await commit_repeatable(core, with_receipt(change, number), limit);
  if (!committed) co_return fail(std::move(committed.error()));
  Changed changed{.done = committed->result.succeeded, .result = std::move(committed->result)};
  if (changed.done || !committed->uncertain) co_return changed;

  const KeyValue* newest = changed.result.results.empty() ? nullptr : only_key(changed.result.results.back());
  changed.done = newest != nullptr && newest->value == number;
  if (changed.done) co_return changed;
  auto ours = co_await was_ours(core, change, number, limit);
  if (!ours) co_return fail(unresolved(std::move(ours.error())));
  changed.done = *ours;
  co_return changed;
}

}  // namespace conclave::inline v1::internal
