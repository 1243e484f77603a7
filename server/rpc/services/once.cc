// The service of exactly-once writes. The state machine decides them; see apply/once.h.
#include "api/once.pb.h"
#include "base/crc32c.h"
#include "once/identity.h"
#include "rpc/services/context.h"
#include "rpc/services/write_commands.h"

namespace rpc {
namespace {

using conclavepb::ClientChange;
using conclavepb::WriteRequest;

conclavepb::Entry client_change(ClientChange::Kind kind) {
  conclavepb::Entry command;
  command.mutable_client_change()->set_kind(kind);
  return command;
}

Result<conclavepb::Entry> enclosed_command(Context& context, WriteRequest& request) {
  switch (request.request_case()) {
    case WriteRequest::kRequestPut:
      return command_of(context, *request.mutable_request_put());
    case WriteRequest::kRequestDeleteRange:
      return command_of(context, *request.mutable_request_delete_range());
    case WriteRequest::kRequestTxn:
      return command_of(context, *request.mutable_request_txn());
    case WriteRequest::kRequestLeaseGrant:
      return command_of(context, *request.mutable_request_lease_grant());
    case WriteRequest::kRequestLeaseRevoke:
      return command_of(context, *request.mutable_request_lease_revoke());
    case WriteRequest::REQUEST_NOT_SET:
      break;
  }
  return ::fail(Code::kInvalidArgument, "etcdserver: the write has no put, delete, transaction, grant or revocation");
}

Result<conclavepb::Entry> identified_command(Context& context, WriteRequest& request) {
  TRY(once::check_identity(request.identity()));
  std::unique_ptr<conclavepb::WriteIdentity> identity(request.release_identity());
  const uint32_t checksum = crc32c(as_bytes(request.SerializeAsString()));
  TRY_ASSIGN(conclavepb::Entry command, enclosed_command(context, request));
  command.set_allocated_identity(identity.release());
  command.set_request_checksum(checksum);
  return command;
}

void write_once(Context& context, http::UnaryCall call) {
  auto command = identified_command(context, *call.take<WriteRequest>());
  propose_write<conclavepb::WriteResponse>(context, std::move(command), std::move(call));
}

void abandon_write(Context& context, http::UnaryCall call) {
  const auto request = call.take<conclavepb::AbandonRequest>();
  if (Status valid = once::check_identity(request->identity()); !valid) return call.reply.send(::fail(valid.error()));
  conclavepb::Entry command = client_change(ClientChange::ABANDON);
  command.set_allocated_identity(request->release_identity());
  propose<conclavepb::WriteResponse>(context, std::move(command), call);
}

void register_client(Context& context, http::UnaryCall call) {
  propose<conclavepb::RegisterResponse>(context, client_change(ClientChange::REGISTER), call);
}

}  // namespace

void add_once(http::Router& router, Context& context) {
  const Routes routes{router, context, "/conclavepb.Once/"};
  routes.add<conclavepb::RegisterRequest>("Register", {"/v3/once/register"}, register_client);
  routes.add<WriteRequest>("Write", {"/v3/once/write"}, write_once);
  routes.add<conclavepb::AbandonRequest>("Abandon", {"/v3/once/abandon"}, abandon_write);
}

}  // namespace rpc
