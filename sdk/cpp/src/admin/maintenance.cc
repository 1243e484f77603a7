#include "conclave/maintenance.h"

#include <algorithm>
#include <utility>

#include "admin/download.h"
#include "admin/headerless_call.h"
#include "client/calls/proxy_reply.h"
#include "client/core.h"
#include "codec/codec.h"

namespace conclave {
inline namespace v1 {

namespace {

using internal::Json;

Status maintain(const Client& client, const char* path, const Json& body, const CallOptions& call) {
  const auto reply = internal::headerless_call(client, path, body, internal::Effect::kOnce, call);
  if (!reply) return fail(reply.error());
  return {};
}

ClientLoad decode_client_load(const Json& json) {
  const auto key = [](const Json& text) { return base64_decode(text.text()).value_or(""); };
  ClientLoad load{.user = json["user"].text(),
                  .address = json["address"].text(),
                  .connections = json["connections"].integer(),
                  .streams = json["streams"].integer(),
                  .watches = json["watches"].integer(),
                  .calls_per_second = json["calls_per_second"].integer(),
                  .bytes_per_second = json["bytes_per_second"].integer(),
                  .written_bytes = json["written_bytes"].integer(),
                  .call_key = key(json["call_key"]),
                  .watch_key = key(json["watch_key"]),
                  .write_key = key(json["write_key"])};
  for (const Json& warning : json["warnings"].items())
    load.warnings.push_back({warning["kind"].text(), warning["text"].text(), key(warning["key"])});
  return load;
}

bool is_page_character(char c) {
  return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') ||
         std::string_view("/-_.?=&").find(c) != std::string_view::npos;
}

}  // namespace

Result<Maintenance> Maintenance::open(ClientOptions options, std::string endpoint) {
  options.endpoints = {std::move(endpoint)};
  options.follow_members = false;
  auto client = Client::open(std::move(options));
  if (!client) return fail(std::move(client.error()));
  if (internal::Access::core(*client).endpoints().size() != 1)
    return fail(Code::kInvalidArgument, "endpoint: Maintenance takes the URL of one member, not a list");
  return Maintenance(std::move(*client));
}

Result<MemberStatus> Maintenance::status(const CallOptions& call) const {
  const auto reply = internal::Access::core(client_).call(
      json_request(internal::method::kStatus, Json::object(), internal::Effect::kNone), call);
  if (!reply) return fail(reply.error());
  const Json& json = reply->json;
  MemberStatus status{.header = reply->header,
                      .version = json["version"].text(),
                      .storage_version = json["storageVersion"].text(),
                      .leader_id = json["leader"].unsigned_integer(),
                      .learner = json["isLearner"].boolean(),
                      .raft_term = json["raftTerm"].unsigned_integer(),
                      .raft_index = json["raftIndex"].unsigned_integer(),
                      .raft_applied_index = json["raftAppliedIndex"].unsigned_integer(),
                      .database_bytes = json["dbSize"].integer(),
                      .database_bytes_in_use = json["dbSizeInUse"].integer(),
                      .quota_bytes = json["dbSizeQuota"].integer(),
                      .errors = internal::decode_texts(json["errors"])};
  if (const Json& downgrade = json["downgradeInfo"]; downgrade.is_object())
    status.downgrade = DowngradeStatus{downgrade["enabled"].boolean(), downgrade["targetVersion"].text()};
  return status;
}

Result<KeyValueHash> Maintenance::hash_kv(Revision revision, const CallOptions& call) const {
  internal::Core& core = internal::Access::core(client_);
  const Json body = Json::object().set("revision", internal::int64(number(revision)));
  constexpr internal::Method kHashKv{.path = "/v3/maintenance/hashkv", .expensive = true};  // reads the whole store
  const auto reply = core.call(json_request(kHashKv, body, internal::Effect::kNone), call);
  if (!reply && reply.error().detail.http_status == 404)
    return fail(Code::kUnimplemented, "the server has no /v3/maintenance/hashkv; etcd 3.4 offers it only over gRPC");
  if (!reply) return fail(reply.error());
  return KeyValueHash{.header = reply->header,
                      .hash = static_cast<std::uint32_t>(reply->json["hash"].unsigned_integer()),
                      .revision = Revision{reply->json["hash_revision"].integer()},
                      .compact_revision = Revision{reply->json["compact_revision"].integer()}};
}

Result<std::vector<ClientLoad>> Maintenance::heaviest_clients(const CallOptions& call) const {
  constexpr internal::Method kListClients{.path = "/v3/clients/list"};
  const auto reply =
      internal::Access::core(client_).call(json_request(kListClients, Json::object(), internal::Effect::kNone), call);
  if (!reply && (reply.error().detail.cause == ErrorCause::kNoSuchRoute || reply.error().detail.http_status == 404))
    return fail(Code::kUnimplemented,
                "this needs a Conclave release after 0.4.0, and a proxy must forward /v3/clients/");
  if (!reply) return fail(reply.error());
  std::vector<ClientLoad> loads;
  for (const Json& client : reply->json["clients"].items()) loads.push_back(decode_client_load(client));
  return loads;
}

Status Maintenance::defragment(const CallOptions& call) const {
  return maintain(client_, "/v3/maintenance/defragment", Json::object(), call);
}

Status Maintenance::move_leader(std::uint64_t target_id, const CallOptions& call) const {
  return maintain(client_, "/v3/maintenance/transfer-leadership",
                  Json::object().set("targetID", std::to_string(target_id)), call);
}

Result<HttpPage> Maintenance::fetch(std::string_view path, const CallOptions& call) const {
  if (!path.starts_with('/') || path.starts_with("//") || !std::ranges::all_of(path, is_page_character)) {
    return fail(Code::kInvalidArgument, "cannot fetch \"" + internal::printable_excerpt(path) +
                                            "\": a path starts with one / and has only letters, digits and /-_.?=&");
  }
  internal::Core& core = internal::Access::core(client_);
  if (core.closed()) return fail(core.why_closed());
  const internal::TimePoint deadline = internal::deadline_of(call, core.call_timeout());
  internal::Download download(core);
  download.get(std::string(path));
  auto part = download.next(deadline, call.stop);
  if (!part) return fail(std::move(part.error()));
  return HttpPage{.status = part->status, .body = std::move(part->bytes)};
}

}  // namespace v1
}  // namespace conclave
