// Transactions that only read, answered from a read view without a trip through the log. rpc's business: is_read_only()
// and is_serializable() in apply/shape.h tell when.
#pragma once

#include "api/rpc.pb.h"
#include "base/result.h"
#include "mvcc/mvcc.h"

namespace apply {

// `request` is well formed (check_txn) and is_read_only(). Headers are filled as apply does it: the outer one with the
// revision only. Errors: kOutOfRange with mvcc's texts; kDataLoss; that of budget.check();
// kUnavailable: compactions passed by all the time. Any thread, the one of the reader.
Status read_txn(mvcc::Reader& reader, const etcdserverpb::TxnRequest& request, mvcc::ReadBudget& budget,
                etcdserverpb::TxnResponse* response);

// Every member must evaluate the compares of a write, whatever they cost, so costly ones are refused before proposing.
// False if the shape of `request` already bounds that cost.
bool compares_may_be_costly(const etcdserverpb::TxnRequest& request);
// Charges `budget` for all that the compares of every branch cover in the reader's state. Their results may differ by
// the time the write is applied, so none is skipped. Errors as for read_txn().
Status rehearse_compares(mvcc::Reader& reader, const etcdserverpb::TxnRequest& request, mvcc::ReadBudget& budget);

}  // namespace apply
