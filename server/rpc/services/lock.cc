// Lock: at most one holder a name, in the order in which they asked (rpc/services/turns.h). A lock is held as long as
// its key exists: until unlock, or until its lease ends.
#include "api/lock.pb.h"
#include "apply/shape.h"
#include "rpc/services/context.h"
#include "rpc/services/turns.h"

namespace rpc {
namespace {

using v3lockpb::LockRequest;
using v3lockpb::LockResponse;
using v3lockpb::UnlockRequest;
using v3lockpb::UnlockResponse;

void lock(Context& context, http::UnaryCall call) {
  const auto request = call.take<LockRequest>();
  context.turns->enter({.name = request->name(),
                        .lease = request->lease(),
                        .lost = "mutex: session is expired",
                        .won =
                            [&context](const Place& place, int64_t revision, http::Reply reply) {
                              LockResponse response;
                              context.header.fill_at(revision, response.mutable_header());
                              response.set_key(place.key);
                              reply.send_now(response);
                            },
                        .user = call.info.user,
                        .auth_revision = call.info.auth_revision},
                       std::move(call.reply));
}

void unlock(Context& context, http::UnaryCall call) {
  if (refuse_if_abandoned(call.reply)) return;
  conclavepb::Entry command;
  command.mutable_delete_range()->set_key(call.take<UnlockRequest>()->key());
  if (auto sound = apply::check_delete_range(command.delete_range()); !sound) {
    return call.reply.send(unknown(sound.error()));
  }
  set_caller(command, call.info);
  auto reply = std::make_shared<http::Reply>(std::move(call.reply));
  const auto answer = [&context, reply](const Result<apply::Message>& done) {
    if (!done) return reply->send(unknown(done.error()));
    auto response = std::make_unique<UnlockResponse>();
    *response->mutable_header() = static_cast<const etcdserverpb::DeleteRangeResponse&>(**done).header();
    context.header.fill(response->mutable_header());
    reply->send(std::unique_ptr<const http::Message>(std::move(response)));
  };
  context.member.propose(std::move(command), answer, wanted_by(*reply));
}

}  // namespace

void add_lock(http::Router& router, Context& context) {
  const Routes routes{router, context, "/v3lockpb.Lock/"};
  routes.add<LockRequest>("Lock", {"/v3/lock/lock"}, lock, true);
  routes.add<UnlockRequest>("Unlock", {"/v3/lock/unlock"}, unlock);
}

}  // namespace rpc
