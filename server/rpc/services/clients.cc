// The Clients service. It reads only this member's memory, so it also responds without a quorum.
#include "clients/monitor.h"
#include "rpc/services/context.h"

namespace rpc {

void add_clients(http::Router& router, Context& context, clients::Monitor& monitor) {
  router.unary({.name = "/conclavepb.Clients/List",
                .paths = {"/v3/clients/list"},
                .request = &conclavepb::ClientListRequest::default_instance(),
                .handler = [&context, &monitor](http::UnaryCall&& call) {
                  conclavepb::ClientListResponse response = monitor.list();
                  context.header.fill_at(context.member.revision(), response.mutable_header());
                  call.reply.send_now(response);
                }});
}

}  // namespace rpc
