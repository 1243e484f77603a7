// The routes of etcd's JSON gateway, and what the client must know about each.
#pragma once

#include <cstdint>
#include <string_view>

namespace conclave::inline v1::internal {

// What decode_response() makes of a route's response.
enum class ResponseType : std::uint8_t { kJson, kRange, kPut, kDelete, kTxn, kEnvelope };

struct Method {
  const char* path = nullptr;
  // It goes through the log. A member without a leader would hold it back, and it could then not be sent to another.
  bool needs_leader = false;
  bool needs_login = true;
  bool expensive = false;             // each attempt costs the member much work, so attempts never overlap
  const char* batch_field = nullptr;  // its name in a batch; null if it cannot be part of one
  // If set, a response without a header is valid too, provided that it has no other field than this one.
  const char* headerless_field = nullptr;
  const char* operation = nullptr;  // its name in the envelope of an exactly-once write; null if it cannot be one
  bool optional = false;            // a server or a proxy may lack the route, and the client then does without it
  bool identified = false;          // it belongs to the protocol of exactly-once writes
  ResponseType response = ResponseType::kJson;

  std::string_view name() const { return std::string_view(path).substr(std::string_view("/v3/").size()); }
};

namespace method {
inline constexpr Method kRange{
    .path = "/v3/kv/range", .batch_field = "request_range", .response = ResponseType::kRange};
inline constexpr Method kPut{.path = "/v3/kv/put",
                             .needs_leader = true,
                             .batch_field = "request_put",
                             .operation = "put",
                             .response = ResponseType::kPut};
inline constexpr Method kDelete{.path = "/v3/kv/deleterange",
                                .needs_leader = true,
                                .batch_field = "request_delete_range",
                                .operation = "delete_range",
                                .response = ResponseType::kDelete};
inline constexpr Method kTxn{.path = "/v3/kv/txn",
                             .needs_leader = true,
                             .batch_field = "request_txn",
                             .operation = "txn",
                             .response = ResponseType::kTxn};
inline constexpr Method kBatch{.path = "/v3/kv/batch", .needs_leader = true};
inline constexpr Method kCompact{.path = "/v3/kv/compaction", .needs_leader = true};
inline constexpr Method kWatch{.path = "/v3/watch", .needs_leader = true};
inline constexpr Method kLeaseGrant{.path = "/v3/lease/grant", .needs_leader = true, .operation = "lease_grant"};
inline constexpr Method kLeaseKeepAlive{.path = "/v3/lease/keepalive"};
inline constexpr Method kLeaseRevoke{.path = "/v3/lease/revoke", .needs_leader = true, .operation = "lease_revoke"};
inline constexpr Method kLeaseTimeToLive{.path = "/v3/lease/timetolive"};
inline constexpr Method kAuthenticate{.path = "/v3/auth/authenticate", .needs_login = false};
inline constexpr Method kStatus{.path = "/v3/maintenance/status"};
inline constexpr Method kMemberList{.path = "/v3/cluster/member/list"};
inline constexpr Method kRegister{
    .path = "/v3/once/register", .needs_leader = true, .optional = true, .identified = true};
inline constexpr Method kOnceWrite{.path = "/v3/once/write",
                                   .needs_leader = true,
                                   .batch_field = "request_once",
                                   .optional = true,
                                   .identified = true,
                                   .response = ResponseType::kEnvelope};
inline constexpr Method kAbandon{.path = "/v3/once/abandon",
                                 .needs_leader = true,
                                 .optional = true,
                                 .identified = true,
                                 .response = ResponseType::kEnvelope};

// A route that reads or changes users, roles or members.
constexpr Method administrative(const char* path) { return {.path = path, .needs_leader = true}; }
inline constexpr Method kAuthStatus = administrative("/v3/auth/status");
}  // namespace method

}  // namespace conclave::inline v1::internal
