// Turns a client's write into a log command, with or without an identity: checks it against this member's limits, and
// counts it. Each function takes the content of its request.
#pragma once

#include "api/entry.pb.h"
#include "apply/read_txn.h"
#include "rpc/services/compare_check.h"
#include "rpc/services/context.h"

namespace rpc {

Result<conclavepb::Entry> command_of(Context& context, etcdserverpb::PutRequest& request);
Result<conclavepb::Entry> command_of(Context& context, etcdserverpb::DeleteRangeRequest& request);
Result<conclavepb::Entry> command_of(Context& context, etcdserverpb::TxnRequest& request);
Result<conclavepb::Entry> command_of(Context& context, etcdserverpb::LeaseGrantRequest& request);
Result<conclavepb::Entry> command_of(Context& context, etcdserverpb::LeaseRevokeRequest& request);

// Fails the call if `command` is an error, or has compares that would read too much. Otherwise proposes it.
template <class Response>
void propose_write(Context& context, Result<conclavepb::Entry> command, http::UnaryCall call) {
  if (!command) return call.reply.send(::fail(std::move(command.error())));
  if (!command->has_txn() || !apply::compares_may_be_costly(command->txn())) {
    return propose<Response>(context, std::move(*command), call);
  }
  const auto held = std::make_shared<conclavepb::Entry>(std::move(*command));
  check_compares(context, {held, &held->txn()}, std::move(call),
                 [&context, held](http::UnaryCall& checked) { propose<Response>(context, std::move(*held), checked); });
}

// The handler of a write without an identity.
template <class Request, class Response>
void handle_write(Context& context, http::UnaryCall call) {
  auto command = command_of(context, *call.take<Request>());
  propose_write<Response>(context, std::move(command), std::move(call));
}

}  // namespace rpc
