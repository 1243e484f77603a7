// Election: campaigns wait for their turn (rpc/services/turns.h); a leader changes its value or resigns by its key.
// Observers are in observe.cc.
#include "api/election.pb.h"
#include "apply/shape.h"
#include "rpc/services/context.h"
#include "rpc/services/observe.h"
#include "rpc/services/serve_read.h"
#include "rpc/services/turns.h"

namespace rpc {
namespace {

using etcdserverpb::RequestOp;
using v3electionpb::CampaignRequest;
using v3electionpb::CampaignResponse;
using v3electionpb::LeaderKey;
using v3electionpb::LeaderRequest;
using v3electionpb::LeaderResponse;
using v3electionpb::ProclaimRequest;
using v3electionpb::ProclaimResponse;
using v3electionpb::ResignRequest;
using v3electionpb::ResignResponse;

constexpr const char* kErrorNoLeaderElected = "election: no leader";
constexpr const char* kErrorNotElected = "election: not leader";
constexpr const char* kErrorLeaderMissing = "\"leader\" field must be provided";

void campaign(Context& context, http::UnaryCall call) {
  const auto request = call.take<CampaignRequest>();
  context.turns->enter({.name = request->name(),
                        .lease = request->lease(),
                        .value = request->value(),
                        .set_value = true,
                        .lost = kErrorNotElected,
                        .won =
                            [&context](const Place& place, int64_t, http::Reply reply) {
                              CampaignResponse response;
                              context.header.fill_at(place.entered, response.mutable_header());
                              LeaderKey& leader = *response.mutable_leader();
                              leader.set_name(place.prefix.substr(0, place.prefix.size() - 1));
                              leader.set_key(place.key);
                              leader.set_rev(place.created);
                              leader.set_lease(place.lease);
                              reply.send_now(response);
                            },
                        .user = call.info.user,
                        .auth_revision = call.info.auth_revision},
                       std::move(call.reply));
}

// Does `operation` if `leader` still leads.
template <class Response>
void as_leader(Context& context, const LeaderKey& leader, RequestOp operation, bool must, http::UnaryCall& call) {
  if (refuse_if_abandoned(call.reply)) return;
  conclavepb::Entry command = if_created_at(leader.rev(), leader.key(), std::move(operation));
  set_caller(command, call.info);
  auto shared = std::make_shared<http::Reply>(std::move(call.reply));
  const auto answer = [&context, shared, must](const Result<apply::Message>& done) {
    if (!done) return shared->send(unknown(done.error()));
    const auto& txn = static_cast<const etcdserverpb::TxnResponse&>(**done);
    if (must && !txn.succeeded()) return shared->fail(Code::kUnknown, kErrorNotElected);
    auto response = std::make_unique<Response>();
    *response->mutable_header() = txn.header();
    context.header.fill(response->mutable_header());
    shared->send(std::unique_ptr<const http::Message>(std::move(response)));
  };
  context.member.propose(std::move(command), answer, wanted_by(*shared));
}

void proclaim(Context& context, http::UnaryCall call) {
  const auto request = call.take<ProclaimRequest>();
  if (!request->has_leader()) return call.reply.fail(Code::kUnknown, kErrorLeaderMissing);
  const LeaderKey& leader = request->leader();
  if (leader.key().empty()) return call.reply.fail(Code::kUnknown, apply::kErrorEmptyKey);
  RequestOp operation;
  auto& put = *operation.mutable_request_put();
  put.set_key(leader.key());
  put.set_value(request->value());
  put.set_lease(leader.lease());
  put.set_ignore_lease(leader.lease() == 0);  // it goes on as it is
  if (request->ByteSizeLong() > context.limits.request_bytes_max) {
    return call.reply.fail(Code::kUnknown, member::kErrorTooLarge);
  }
  as_leader<ProclaimResponse>(context, leader, std::move(operation), true, call);
}

void resign(Context& context, http::UnaryCall call) {
  const auto request = call.take<ResignRequest>();
  if (!request->has_leader()) return call.reply.fail(Code::kUnknown, kErrorLeaderMissing);
  if (request->leader().key().empty()) return call.reply.fail(Code::kUnknown, apply::kErrorEmptyKey);
  RequestOp operation;
  operation.mutable_request_delete_range()->set_key(request->leader().key());
  as_leader<ResignResponse>(context, request->leader(), std::move(operation), false, call);
}

// The leader owns the oldest key below "<name>/".
void leader(Context& context, http::UnaryCall call) {
  const etcdserverpb::RangeRequest range = first_created(call.take<LeaderRequest>()->name() + "/");
  const auto fill = [&context, range](mvcc::Reader& reader, mvcc::ReadBudget& budget,
                                      LeaderResponse* response) -> Status {
    etcdserverpb::RangeResponse found;
    TRY(reader.read(range, mvcc::Count::kExact, budget, &found));
    if (found.kvs_size() == 0) return ::fail(Code::kUnknown, kErrorNoLeaderElected);
    context.header.fill_at(reader.at().revision, response->mutable_header());
    response->mutable_kv()->Swap(found.mutable_kvs(0));
    return {};
  };
  serve_whole_read<LeaderResponse>(context, call.info, false, std::move(call.reply), fill);
}

}  // namespace

void add_election(http::Router& router, Context& context) {
  const Routes routes{router, context, "/v3electionpb.Election/"};
  routes.add<CampaignRequest>("Campaign", {"/v3/election/campaign"}, campaign, true);
  routes.add<ProclaimRequest>("Proclaim", {"/v3/election/proclaim"}, proclaim);
  routes.add<LeaderRequest>("Leader", {"/v3/election/leader"}, leader);
  routes.add<ResignRequest>("Resign", {"/v3/election/resign"}, resign);
  router.stream({.name = "/v3electionpb.Election/Observe",
                 .paths = {"/v3/election/observe"},
                 .request = &LeaderRequest::default_instance(),
                 .open = [&context](http::StreamStart start) { return observe(context, std::move(start.stream)); },
                 .single_request = true});
}

}  // namespace rpc
