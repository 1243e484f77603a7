#include "auth/demand.h"

namespace auth {
namespace {

using etcdserverpb::RequestOp;

void add_demand(Demand& demand, const etcdserverpb::PutRequest& put) {
  demand.keys.push_back({Access::kWrite, put.key(), {}});
  if (put.prev_kv()) demand.keys.push_back({Access::kRead, put.key(), {}});
  // Only a user who may write all keys of a lease may add one, because the new key constrains who can renew it.
  if (put.lease() != 0) demand.leases.push_back({Access::kWrite, put.lease()});
}

void add_demand(Demand& demand, const etcdserverpb::DeleteRangeRequest& erase) {
  demand.keys.push_back({Access::kWrite, erase.key(), erase.range_end()});
  if (erase.prev_kv()) demand.keys.push_back({Access::kRead, erase.key(), erase.range_end()});
}

void add_demand(Demand& demand, const etcdserverpb::TxnRequest& txn) {
  for (const auto& compare : txn.compare()) demand.keys.push_back({Access::kRead, compare.key(), compare.range_end()});
  for (const auto* branch : {&txn.success(), &txn.failure()}) {
    for (const RequestOp& operation : *branch) {
      switch (operation.request_case()) {
        case RequestOp::kRequestRange:
          demand.keys.push_back(
              {Access::kRead, operation.request_range().key(), operation.request_range().range_end()});
          break;
        case RequestOp::kRequestPut:
          add_demand(demand, operation.request_put());
          break;
        case RequestOp::kRequestDeleteRange:
          add_demand(demand, operation.request_delete_range());
          break;
        case RequestOp::kRequestTxn:
          add_demand(demand, operation.request_txn());
          break;
        case RequestOp::REQUEST_NOT_SET:
          break;
      }
    }
  }
}

template <class Request>
Demand collect_demand(const Request& request) {
  Demand demand = any_user();
  add_demand(demand, request);
  return demand;
}

}  // namespace

Demand on_keys(Access access, const Bytes& key, const Bytes& range_end) {
  Demand demand = any_user();
  demand.keys.push_back({access, key, range_end});
  return demand;
}

Demand on_lease(Access access, int64_t id) { return {.level = Demand::Level::kUser, .leases = {{access, id}}}; }

Demand demand_of(const etcdserverpb::PutRequest& request) { return collect_demand(request); }
Demand demand_of(const etcdserverpb::DeleteRangeRequest& request) { return collect_demand(request); }
Demand demand_of(const etcdserverpb::TxnRequest& request) { return collect_demand(request); }

Demand demand_of(const etcdserverpb::AlarmRequest& request) {
  return request.action() == etcdserverpb::AlarmRequest::GET ? any_user() : Demand{};
}

Demand demand_of(const conclavepb::Entry& entry) {
  using conclavepb::Entry;
  switch (entry.command_case()) {
    case Entry::kPut:
      return demand_of(entry.put());
    case Entry::kDeleteRange:
      return demand_of(entry.delete_range());
    case Entry::kTxn:
      return demand_of(entry.txn());
    case Entry::kAlarm:
      return demand_of(entry.alarm());
    case Entry::kLeaseRevoke:
      return on_lease(Access::kWrite, entry.lease_revoke().id());
    case Entry::kLeaseGrant:
    case Entry::kLogin:
      return any_user();
    case Entry::kClientChange: {
      using conclavepb::ClientChange;
      const ClientChange::Kind kind = entry.client_change().kind();
      return kind == ClientChange::ENABLE || kind == ClientChange::END_ALL ? Demand{} : any_user();
    }
    default:
      return {};
  }
}

}  // namespace auth
