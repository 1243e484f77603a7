#include "conclave/cluster_admin.h"

#include <utility>

#include "admin/headerless_call.h"
#include "client/calls/proxy_reply.h"
#include "client/core.h"
#include "codec/codec.h"

namespace conclave {
inline namespace v1 {

namespace {

using internal::Json;

constexpr const char* kAlarmPath = "/v3/maintenance/alarm";

ClusterMember decode_member(const Json& json) {
  return {.id = json["ID"].unsigned_integer(),
          .name = json["name"].text(),
          .peer_urls = internal::decode_texts(json["peerURLs"]),
          .client_urls = internal::decode_texts(json["clientURLs"]),
          .learner = json["isLearner"].boolean()};
}

Result<std::vector<ClusterMember>> members_in(const Result<internal::Reply>& reply) {
  if (!reply) return fail(reply.error());
  std::vector<ClusterMember> members;
  for (const Json& member : reply->json["members"].items()) members.push_back(decode_member(member));
  return members;
}

Json member_id_body(std::uint64_t id) { return Json::object().set("ID", std::to_string(id)); }

Result<Json> with_peer_urls(Json body, const std::vector<std::string>& urls) {
  if (urls.empty()) return fail(Code::kInvalidArgument, "a member needs at least one peer URL");
  body.set("peerURLs", Json::Array(urls.begin(), urls.end()));
  return body;
}

Result<internal::Reply> change_members(const Client& client, const char* path, const Result<Json>& body,
                                       const CallOptions& call) {
  auto reply = internal::Access::core(client).call(
      json_request(internal::method::administrative(path), body, internal::Effect::kOnce), call);
  if (reply) return reply;
  // These checks precede the proposal, but come with codes that would leave the outcome open.
  Error& error = reply.error();
  if (error.detail.cause == ErrorCause::kQuorumAtRisk) {
    error.code = Code::kFailedPrecondition;
    error.outcome = Outcome::kNothingHappened;
  }
  return reply;
}

}  // namespace

std::string_view to_string(AlarmType type) noexcept { return type == AlarmType::kCorrupt ? "CORRUPT" : "NOSPACE"; }

Result<std::vector<ClusterMember>> ClusterAdmin::members(const MemberListOptions& options) const {
  return members_in(internal::Access::core(client_).call(
      json_request(internal::method::kMemberList, Json::object().set("linearizable", !options.serializable),
                   internal::Effect::kNone),
      options.call));
}

Result<AddedMember> ClusterAdmin::add_member(const std::vector<std::string>& peer_urls,
                                             const AddMemberOptions& options) const {
  auto body = with_peer_urls(Json::object().set("isLearner", options.learner), peer_urls);
  const auto reply = change_members(client_, "/v3/cluster/member/add", body, options.call);
  if (!reply) return fail(reply.error());
  return AddedMember{.member = decode_member(reply->json["member"]), .members = *members_in(reply)};
}

Result<std::vector<ClusterMember>> ClusterAdmin::remove_member(std::uint64_t id, const CallOptions& call) const {
  return members_in(change_members(client_, "/v3/cluster/member/remove", member_id_body(id), call));
}

Result<std::vector<ClusterMember>> ClusterAdmin::update_member(std::uint64_t id,
                                                               const std::vector<std::string>& peer_urls,
                                                               const CallOptions& call) const {
  return members_in(
      change_members(client_, "/v3/cluster/member/update", with_peer_urls(member_id_body(id), peer_urls), call));
}

Result<std::vector<ClusterMember>> ClusterAdmin::promote_member(std::uint64_t id, const CallOptions& call) const {
  return members_in(change_members(client_, "/v3/cluster/member/promote", member_id_body(id), call));
}

Result<std::vector<Alarm>> ClusterAdmin::alarms(const CallOptions& call) const {
  const auto reply =
      internal::headerless_call(client_, kAlarmPath, Json::object(), internal::Effect::kNone, call, "alarms");
  if (!reply) return fail(reply.error());
  std::vector<Alarm> active;
  for (const Json& alarm : reply->json["alarms"].items()) {
    const std::string& name = alarm["alarm"].text();
    const AlarmType type = name == to_string(AlarmType::kCorrupt) ? AlarmType::kCorrupt : AlarmType::kNoSpace;
    if (name != to_string(type))
      return fail(Code::kInternal, "the server reports an unknown alarm: " + internal::printable_excerpt(alarm.dump()));
    active.push_back({.member_id = alarm["memberID"].unsigned_integer(), .type = type});
  }
  return active;
}

Result<bool> ClusterAdmin::disarm(const Alarm& alarm, const CallOptions& call) const {
  const Json body = Json::object()
                        .set("action", "DEACTIVATE")
                        .set("memberID", std::to_string(alarm.member_id))
                        .set("alarm", to_string(alarm.type));
  const auto reply = internal::headerless_call(client_, kAlarmPath, body, internal::Effect::kOnce, call, "alarms");
  if (!reply) return fail(reply.error());
  return !reply->json["alarms"].items().empty();
}

Result<std::vector<LeaseId>> ClusterAdmin::leases(const CallOptions& call) const {
  const auto reply = internal::Access::core(client_).call(
      json_request({.path = "/v3/lease/leases"}, Json::object(), internal::Effect::kNone), call);
  if (!reply) return fail(reply.error());
  std::vector<LeaseId> ids;
  for (const Json& lease : reply->json["leases"].items()) ids.push_back(LeaseId{lease["ID"].integer()});
  return ids;
}

}  // namespace v1
}  // namespace conclave
