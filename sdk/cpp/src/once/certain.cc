#include "once/certain.h"

#include <algorithm>
#include <utility>

#include "client/core.h"
#include "codec/codec.h"
#include "runtime/random.h"
#include "watch/watch_core.h"

namespace conclave::inline v1::internal {

namespace {

constexpr std::size_t kReceiptDigits = 16;

Request request(Core& core, const char* path, const Json& body, Effect effect, TimePoint deadline) {
  return {.path = path,
          .body = body.dump(),
          .effect = effect,
          .deadline = deadline,
          .attempt_max = core.call_timeout(),
          .budgeted = false};
}

Result<Reply> call(Core& core, Request request, const std::stop_token& stop) {
  if (stop.stop_requested()) return fail(Code::kCancelled, "stopped by the caller");
  return core.call(std::move(request), stop);
}

const KeyValue* only_key(const OpResult& result) {
  const RangeResult* range = result.range();
  return range != nullptr && !range->kvs.empty() ? &range->kvs.front() : nullptr;
}

// Whose doing was it? The first change of the key after it was seen is the one that mattered, and the receipt of that
// revision is its author's.
Result<bool> was_ours(const Client& client, const Change& change, const std::string& number, TimePoint deadline,
                      const std::stop_token& stop) {
  const WatchOptions first{.key = change.key, .from = Revision{conclave::number(change.seen) + 1}};
  auto batch = find_change(Access::core(client), first, deadline, stop, [](const WatchBatch&) { return true; });
  if (!batch) return fail(std::move(batch.error()));
  if (batch->gap) return fail(Code::kUnavailable, change.key + ": the history is compacted");
  auto receipt = read_range(Access::core(client), {.key = change.receipt, .revision = batch->revision}, deadline, stop);
  if (!receipt) return fail(std::move(receipt.error()));
  return !receipt->kvs.empty() && receipt->kvs.front().value == number;
}

}  // namespace

Result<RangeResult> read_range(Core& core, const RangeOptions& options, TimePoint deadline,
                               const std::stop_token& stop) {
  auto body = encode_range(options, core.keys());
  if (!body) return fail(std::move(body.error()));
  auto reply = call(core, request(core, path::kRange, *body, Effect::kNone, deadline), stop);
  if (!reply) return fail(std::move(reply.error()));
  return decode_range(reply->json, core.keys());
}

Result<WatchBatch> next_change(const Client& client, WatchOptions options, TimePoint deadline,
                               const std::stop_token& stop) {
  auto watch = Watch::open(client, std::move(options));
  if (!watch) return fail(std::move(watch.error()));
  return watch->next(rest_of(deadline, stop));
}

// The history is sent at once, so a silent stream is replaced.
Result<WatchBatch> find_change(Core& core, WatchOptions options, TimePoint deadline, const std::stop_token& stop,
                               const std::function<bool(const WatchBatch&)>& wanted) {
  while (!core.closed()) {
    const auto watch = std::make_shared<WatchCore>(core.shared_from_this(), options);
    watch->start();
    const auto next = [&] { return watch->next(std::min(deadline, after(core.call_timeout() / 2)), stop); };
    auto batch = next();
    for (; batch && !wanted(*batch); batch = next()) {
      if (!batch->events.empty()) options.from = Revision{number(batch->revision) + 1};
    }
    watch->end({.code = Code::kCancelled, .message = "the search has ended"});
    if (batch || batch.error().code != Code::kDeadlineExceeded || BootClock::now() >= deadline) return batch;
  }
  return fail(core.why_closed());
}

Error unresolved(Error cause) {
  cause.outcome = Outcome::kMayHaveHappened;
  cause.message = "a response was lost, and the outcome cannot be determined: " + cause.message;
  return cause;
}

Result<Committed> commit_repeatable(Core& core, const Txn& txn, TimePoint deadline, const std::stop_token& stop) {
  auto body = encode_txn(txn, core.keys());
  if (!body) return fail(std::move(body.error()));
  auto reply = call(core, request(core, path::kTxn, *body, Effect::kIdempotent, deadline), stop);
  if (!reply) return fail(std::move(reply.error()));
  auto result = decode_txn(reply->json, core.keys());
  if (!result) return fail(std::move(result.error()));
  return Committed{.result = std::move(*result), .uncertain = reply->uncertain};
}

Result<Changed> change_once(const Client& client, const Change& change, TimePoint deadline,
                            const std::stop_token& stop) {
  const std::string number = random_hex(kReceiptDigits);
  Txn txn;
  txn.when(compare::mod_revision(change.key) == change.modified);
  // A key can be missing again after a deletion, but the receipt still shows that it has existed.
  if (change.modified == Revision{})
    txn.when(compare::mod_revision(change.receipt) < conclave::number(change.seen) + 1);
  for (const Op& op : change.then) txn.then(op);
  txn.then(op::put(change.receipt, number));
  for (const Op& op : change.otherwise) txn.otherwise(op);
  txn.otherwise(op::get(change.receipt));
  auto committed = commit_repeatable(Access::core(client), txn, deadline, stop);
  if (!committed) return fail(std::move(committed.error()));
  Changed changed{.done = committed->result.succeeded, .result = std::move(committed->result)};
  if (changed.done || !committed->uncertain) return changed;
  const KeyValue* newest = changed.result.results.empty() ? nullptr : only_key(changed.result.results.back());
  changed.done = newest != nullptr && newest->value == number;
  if (changed.done) return changed;
  auto ours = was_ours(client, change, number, deadline, stop);
  if (!ours) return fail(unresolved(std::move(ours.error())));
  changed.done = *ours;
  return changed;
}

}  // namespace conclave::inline v1::internal
