#include "lock/grant_proof.h"

#include <algorithm>
#include <functional>
#include <utility>

#include "lock/contenders.h"
#include "lock/waiter.h"

namespace conclave::inline v1::internal {

// Only a MultiMutex has several holds, and none of those proves with a marker.
GrantProof::GrantProof(const Holds& holds) {
  for (const auto& hold : holds) {
    if (hold->proves_with_marker()) {
      marked_ = {.key = hold->lock_key(),
                 .range = hold->name().range,
                 .lease = hold->session().lease(),
                 .limit = hold->limit()};
    } else if (hold->waited()) {
      oldest_.push_back(compare::create_revision(hold->name().range).all_with_prefix() > hold->revision() - 1);
    }
  }
}

// A second copy leaves the marker's version alone, because MarkedWriter counts on it.
Txn GrantProof::request() const {
  if (!marked_) return {};
  const LockKey& own = marked_->key;
  Txn create;
  create.when(compare::missing(own.marker)).then(op::put(own.marker, "", {.lease = marked_->lease}));
  RangeOptions older{.key = marked_->range, .prefix = true, .keys_only = true};
  older.max_create_revision = Revision{own.created - 1};
  Txn txn;
  txn.when(compare::create_revision(own.key) == own.created)
      .then(op::txn(std::move(create)), op::get(own.marker), op::range(std::move(older)));
  return txn;
}

bool GrantProof::on_response(const TxnResult& result) {
  const auto older = range_result(result, 2);
  if (!marked_ || !older || std::ranges::count_if((*older)->kvs, std::not_fn(is_marker_key)) >= marked_->limit)
    return false;
  std::int64_t unset = 0;
  marked_at_.compare_exchange_strong(unset, number(key_in(result, 1).create_revision));
  return complete();
}

Txn GrantProof::added_to(Txn txn) const {
  for (const Compare& oldest : oldest_) txn.when(oldest);
  if (marked_ && complete()) txn.when(compare::create_revision(marked_->key.marker) == marked_at_.load());
  return txn;
}

}  // namespace conclave::inline v1::internal
