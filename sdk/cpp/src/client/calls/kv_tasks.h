// The reads and transactions of recipes.
#pragma once

#include "client/calls/request.h"
#include "conclave/kv.h"
#include "conclave/txn.h"
#include "runtime/limit.h"
#include "runtime/task.h"

namespace conclave::inline v1::internal {

class Core;

Task<Result<RangeResult>> read_range(Core& core, const RangeOptions& options, Limit limit,
                                     Purpose purpose = Purpose::kRecipe);

struct Committed {
  TxnResult result;
  bool uncertain = false;  // an earlier attempt may have taken effect too
};

Task<Result<Committed>> commit_txn(Core& core, const Txn& txn, Effect effect, Limit limit, Purpose purpose);

// `txn` may be applied twice without harm.
inline Task<Result<Committed>> commit_repeatable(Core& core, const Txn& txn, const Limit& limit) {
  return commit_txn(core, txn, Effect::kIdempotent, limit, Purpose::kRecipe);
}

}  // namespace conclave::inline v1::internal
