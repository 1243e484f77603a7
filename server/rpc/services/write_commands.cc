#include "rpc/services/write_commands.h"

#include <algorithm>

#include "apply/shape.h"

namespace rpc {
namespace {

Status check_size(const Context& context, const google::protobuf::Message& request) {
  if (request.ByteSizeLong() <= context.limits.request_bytes_max) return {};
  return ::fail(Code::kInvalidArgument, member::kErrorTooLarge);
}

}  // namespace

Result<conclavepb::Entry> command_of(Context& context, etcdserverpb::PutRequest& request) {
  TRY(apply::check_put(request));
  TRY(check_size(context, request));
  context.counters.puts.add();
  conclavepb::Entry command;
  command.mutable_put()->Swap(&request);
  return command;
}

Result<conclavepb::Entry> command_of(Context& context, etcdserverpb::DeleteRangeRequest& request) {
  TRY(apply::check_delete_range(request));
  TRY(check_size(context, request));
  context.counters.deletes.add();
  conclavepb::Entry command;
  command.mutable_delete_range()->Swap(&request);
  return command;
}

Result<conclavepb::Entry> command_of(Context& context, etcdserverpb::TxnRequest& request) {
  TRY(apply::check_txn(request, context.limits.txn_ops_max));
  context.counters.txns.add();
  TRY(check_size(context, request));
  conclavepb::Entry command;
  command.mutable_txn()->Swap(&request);
  return command;
}

Result<conclavepb::Entry> command_of(Context& context, etcdserverpb::LeaseGrantRequest& request) {
  if (request.ttl() > lease::kTtlMaxSeconds) return ::fail(Code::kOutOfRange, lease::kErrorTtlTooLarge);
  context.counters.leases_granted.add();
  conclavepb::Entry command;
  auto& lease = *command.mutable_lease_grant();
  lease.set_id(request.id() != 0 ? request.id() : context.member.new_lease_id());
  lease.set_ttl(std::max(request.ttl(), context.member.options().lease_ttl_min_seconds()));
  context.counters.lease_ttls.observe(static_cast<double>(lease.ttl()));
  return command;
}

Result<conclavepb::Entry> command_of(Context& context, etcdserverpb::LeaseRevokeRequest& request) {
  context.counters.leases_revoked.add();
  conclavepb::Entry command;
  command.mutable_lease_revoke()->set_id(request.id());
  return command;
}

}  // namespace rpc
