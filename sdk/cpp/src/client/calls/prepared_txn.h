// Encodes a caller's transaction so that its compares are linearizable unless the caller requests otherwise.
//
// etcd serves a transaction from the member's local state if all its operations are serializable ranges, which includes
// a transaction without operations. Such a transaction is sent with one extra linearizable range.
#pragma once

#include "client/calls/request.h"
#include "codec/key_space.h"
#include "codec/response.h"
#include "conclave/result.h"
#include "conclave/txn.h"

namespace conclave::inline v1::internal {

struct PreparedTxn {
  Result<Request> request;
  Result<TxnResult> (*take)(Response& response, const KeySpace& keys);  // omits the result of the extra range
};

PreparedTxn prepare_txn(const Txn& txn, const KeySpace& keys);

}  // namespace conclave::inline v1::internal
