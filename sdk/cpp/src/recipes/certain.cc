#include "recipes/certain.h"

#include <algorithm>
#include <utility>

#include "client/core.h"
#include "codec/codec.h"
#include "runtime/random.h"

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
  Result<WatchBatch> batch = WatchBatch{};
  do {  // it is in the history: who does not tell at once is dead
    batch = next_change(client, first, std::min(deadline, after(Access::core(client).call_timeout())), stop);
  } while (!batch && batch.error().code == Code::kDeadlineExceeded && BootClock::now() < deadline);
  if (!batch) return fail(std::move(batch.error()));
  if (batch->gap)
    return fail(Code::kUnavailable,
                change.key + ": the outcome is unknown: a response was lost and the history is compacted");
  auto receipt = read_range(client, {.key = change.receipt, .revision = batch->revision}, deadline, stop);
  if (!receipt) return fail(std::move(receipt.error()));
  return !receipt->kvs.empty() && receipt->kvs.front().value == number;
}

}  // namespace

Result<RangeResult> read_range(const Client& client, const RangeOptions& options, TimePoint deadline,
                               const std::stop_token& stop) {
  Core& core = Access::core(client);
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

Result<Committed> commit_repeatable(const Client& client, const Txn& txn, TimePoint deadline,
                                    const std::stop_token& stop) {
  Core& core = Access::core(client);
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
  for (const Op& op : change.then) txn.then(op);
  txn.then(op::put(change.receipt, number));
  for (const Op& op : change.otherwise) txn.otherwise(op);
  txn.otherwise(op::get(change.receipt));
  auto committed = commit_repeatable(client, txn, deadline, stop);
  if (!committed) return fail(std::move(committed.error()));
  Changed changed{.done = committed->result.succeeded, .result = std::move(committed->result)};
  if (changed.done || !committed->uncertain) return changed;
  const KeyValue* newest = changed.result.results.empty() ? nullptr : only_key(changed.result.results.back());
  changed.done = newest != nullptr && newest->value == number;
  if (changed.done) return changed;
  auto ours = was_ours(client, change, number, deadline, stop);
  if (!ours) {
    ours.error().outcome = Outcome::kMayHaveHappened;
    return fail(std::move(ours.error()));
  }
  changed.done = *ours;
  return changed;
}

}  // namespace conclave::inline v1::internal
