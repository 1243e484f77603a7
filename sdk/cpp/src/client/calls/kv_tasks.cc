#include "client/calls/kv_tasks.h"

#include "client/calls/waits.h"
#include "client/core.h"
#include "codec/codec.h"

namespace conclave::inline v1::internal {

Task<Result<RangeResult>> read_range(Core& core, const RangeOptions& options, Limit limit, Purpose purpose) {
  auto reply = co_await send_request(core, range_request(core.keys(), options), purpose, limit);
  if (!reply) co_return fail(std::move(reply.error()));
  co_return take_range(*reply, core.keys());
}

Task<Result<Committed>> commit_txn(Core& core, const Txn& txn, Effect effect, Limit limit, Purpose purpose) {
  auto reply = co_await send_request(core, txn_request(core.keys(), txn, effect), purpose, limit);
  if (!reply) co_return fail(std::move(reply.error()));
  auto result = take_txn(*reply, core.keys());
  if (!result) co_return fail(std::move(result.error()));
  co_return Committed{.result = std::move(*result), .uncertain = reply->uncertain};
}

}  // namespace conclave::inline v1::internal
