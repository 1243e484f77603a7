#include "rpc/access/access_rules.h"

#include <map>

#include "api/auth.pb.h"
#include "api/election.pb.h"
#include "api/lock.pb.h"
#include "api/once.pb.h"
#include "api/services.pb.h"
#include "apply/shape.h"

namespace rpc {
namespace {

namespace pb = etcdserverpb;
using auth::Access;
using auth::Demand;

constexpr Demand::Level kAnyone = Demand::Level::kAnyone;

AccessPlan reads(Demand demand) { return {.demand = std::move(demand), .recheck = true}; }
AccessPlan writes(Demand demand, std::string target = {}) {
  return {.demand = std::move(demand), .audited = true, .target = std::move(target)};
}
AccessPlan administers(std::string target = {}) { return writes({}, std::move(target)); }

std::string user_target(const std::string& name) { return "user " + name.substr(0, auth::kNameBytesMax); }
std::string role_target(const std::string& name) { return "role " + name.substr(0, auth::kNameBytesMax); }
std::string lease_target(int64_t id) { return id == 0 ? "" : "lease " + std::to_string(id); }
std::string member_target(uint64_t id) { return "member " + std::to_string(id); }

Demand on_queue(Access access, const std::string& name) {
  return auth::on_keys(access, name + "/", name + "0");  // '0' follows '/'
}

// A lock or campaign writes its key below "NAME/", reads the keys ahead of it, and may wait for a long time.
template <class Request>
AccessPlan joins_queue(const Request& request) {
  AccessPlan plan = writes(on_queue(Access::kWrite, request.name()));
  plan.demand.keys.push_back(on_queue(Access::kRead, request.name()).keys.front());
  if (request.lease() != 0) plan.demand.leases.push_back({Access::kWrite, request.lease()});
  plan.recheck = true;
  return plan;
}

// Proclaim and Resign compare the leader's key, then write it.
AccessPlan acts_as_leader(const v3electionpb::LeaderKey& leader, int64_t attached_lease) {
  AccessPlan plan = writes(auth::on_keys(Access::kWrite, leader.key(), {}));
  plan.demand.keys.push_back({Access::kRead, leader.key(), {}});
  if (attached_lease != 0) plan.demand.leases.push_back({Access::kWrite, attached_lease});
  return plan;
}

template <class Request>
AccessPlan reads_range(const Request& request) {
  return reads(auth::on_keys(Access::kRead, request.key(), request.range_end()));
}

AccessPlan administers_permission(const std::string& role, Access access, const Bytes& key, const Bytes& range_end) {
  AccessPlan plan = administers(role_target(role));
  plan.demand.keys.push_back({access, key, range_end});  // for the audit log
  return plan;
}

using Rules = std::map<std::string, AccessRule, std::less<>>;

AccessPlan for_setup(AccessPlan plan) {
  plan.if_auth_required = IfAuthRequired::kAlways;
  return plan;
}

// The rule for a method whose requests are of type `Request`.
template <class Request, class Plan>
AccessRule rule_for(Plan /*captureless*/) {
  return {[](const http::Message& request) -> AccessPlan { return Plan()(static_cast<const Request&>(request)); }};
}

// The same for a method that works before authentication is enabled, even with --require-auth.
template <class Request, class Plan>
AccessRule setup_rule_for(Plan /*captureless*/) {
  return {[](const http::Message& request) { return for_setup(Plan()(static_cast<const Request&>(request))); }};
}

constexpr AccessRule kPublicRule{};
constexpr AccessRule kStatusRule{[](const http::Message&) { return for_setup(reads(auth::any_user())); }};
constexpr AccessRule kRootRule{[](const http::Message&) { return administers(); }};
constexpr AccessRule kRootReadRule{[](const http::Message&) { return AccessPlan{.audited = true, .recheck = true}; }};

void add_data_rules(Rules& rules) {
  const std::string kv = "/etcdserverpb.KV/";
  rules[kv + "Range"] = rules[kv + "RangeStream"] =
      rule_for<pb::RangeRequest>([](const auto& r) { return reads_range(r); });
  rules[kv + "Put"] = rule_for<pb::PutRequest>([](const auto& r) { return writes(auth::demand_of(r)); });
  rules[kv + "DeleteRange"] =
      rule_for<pb::DeleteRangeRequest>([](const auto& r) { return writes(auth::demand_of(r)); });
  rules[kv + "Txn"] = rule_for<pb::TxnRequest>(
      [](const auto& r) { return apply::is_read_only(r) ? reads(auth::demand_of(r)) : writes(auth::demand_of(r)); });
  rules[kv + "Compact"] = rule_for<pb::CompactionRequest>(
      [](const auto& r) { return administers("revision " + std::to_string(r.revision())); });

  rules["/etcdserverpb.Watch/Watch"] = rule_for<pb::WatchRequest>([](const auto& r) {
    return r.has_create_request() ? reads_range(r.create_request()) : AccessPlan{.demand = {.level = kAnyone}};
  });

  const std::string lease = "/etcdserverpb.Lease/";
  rules[lease + "LeaseGrant"] =
      rule_for<pb::LeaseGrantRequest>([](const auto& r) { return writes(auth::any_user(), lease_target(r.id())); });
  rules[lease + "LeaseRevoke"] = rule_for<pb::LeaseRevokeRequest>(
      [](const auto& r) { return writes(auth::on_lease(Access::kWrite, r.id()), lease_target(r.id())); });
  rules[lease + "LeaseKeepAlive"] = rule_for<pb::LeaseKeepAliveRequest>([](const auto& r) {
    return AccessPlan{.demand = auth::on_lease(Access::kWrite, r.id()), .target = lease_target(r.id())};
  });
  rules[lease + "LeaseTimeToLive"] = rule_for<pb::LeaseTimeToLiveRequest>(
      [](const auto& r) { return reads(r.keys() ? auth::on_lease(Access::kRead, r.id()) : auth::any_user()); });
  rules[lease + "LeaseLeases"] = rule_for<pb::LeaseLeasesRequest>(
      [](const auto&) { return reads({.level = Demand::Level::kUser, .read_all_leases = true}); });
}

// All kinds of writes share one method here, so the audit record's target names the kind.
AccessPlan writes_once(const conclavepb::WriteRequest& r) {
  if (r.has_request_put()) return writes(auth::demand_of(r.request_put()), "put");
  if (r.has_request_delete_range()) return writes(auth::demand_of(r.request_delete_range()), "delete");
  if (r.has_request_txn()) return writes(auth::demand_of(r.request_txn()), "transaction");
  const auto of_lease = [](std::string kind, int64_t id) { return id == 0 ? kind : kind + " of " + lease_target(id); };
  if (!r.has_request_lease_revoke()) return writes(auth::any_user(), of_lease("grant", r.request_lease_grant().id()));
  const int64_t lease = r.request_lease_revoke().id();
  return writes(auth::on_lease(Access::kWrite, lease), of_lease("revocation", lease));
}

void add_once_rules(Rules& rules) {
  const std::string once = "/conclavepb.Once/";
  rules[once + "Write"] = rule_for<conclavepb::WriteRequest>([](const auto& r) { return writes_once(r); });
  rules[once + "Register"] =
      rules[once + "Abandon"] = {[](const http::Message&) { return AccessPlan{.demand = auth::any_user()}; }};
}

void add_coordination_rules(Rules& rules) {
  rules["/v3lockpb.Lock/Lock"] = rule_for<v3lockpb::LockRequest>([](const auto& r) { return joins_queue(r); });
  rules["/v3lockpb.Lock/Unlock"] = rule_for<v3lockpb::UnlockRequest>(
      [](const auto& r) { return writes(auth::on_keys(Access::kWrite, r.key(), {})); });

  const std::string election = "/v3electionpb.Election/";
  rules[election + "Campaign"] = rule_for<v3electionpb::CampaignRequest>([](const auto& r) { return joins_queue(r); });
  rules[election + "Proclaim"] = rule_for<v3electionpb::ProclaimRequest>(
      [](const auto& r) { return acts_as_leader(r.leader(), r.leader().lease()); });
  rules[election + "Resign"] =
      rule_for<v3electionpb::ResignRequest>([](const auto& r) { return acts_as_leader(r.leader(), 0); });
  rules[election + "Leader"] = rules[election + "Observe"] =
      rule_for<v3electionpb::LeaderRequest>([](const auto& r) { return reads(on_queue(Access::kRead, r.name())); });
}

void add_operation_rules(Rules& rules) {
  const std::string cluster = "/etcdserverpb.Cluster/";
  rules[cluster + "MemberList"] = kStatusRule;
  rules[cluster + "MemberAdd"] = rule_for<pb::MemberAddRequest>(
      [](const auto& r) { return administers(r.peerurls().empty() ? "" : "member at " + r.peerurls(0)); });
  const auto on_member = [](const auto& r) { return administers(member_target(r.id())); };
  rules[cluster + "MemberRemove"] = rule_for<pb::MemberRemoveRequest>(on_member);
  rules[cluster + "MemberUpdate"] = rule_for<pb::MemberUpdateRequest>(on_member);
  rules[cluster + "MemberPromote"] = rule_for<pb::MemberPromoteRequest>(on_member);

  const std::string maintenance = "/etcdserverpb.Maintenance/";
  rules[maintenance + "Status"] = kStatusRule;
  rules[maintenance + "Alarm"] = rule_for<pb::AlarmRequest>([](const auto& r) {
    const bool lists = r.action() == pb::AlarmRequest::GET;
    return AccessPlan{.demand = auth::demand_of(r),
                      .audited = !lists,
                      .target = member_target(r.memberid()),
                      .if_auth_required = lists ? IfAuthRequired::kAlways : IfAuthRequired::kOnceEnabled};
  });
  rules[maintenance + "MoveLeader"] =
      rule_for<pb::MoveLeaderRequest>([](const auto& r) { return administers(member_target(r.targetid())); });
  for (const char* name : {"Defragment", "Downgrade"}) rules[maintenance + name] = kRootRule;
  for (const char* name : {"Hash", "HashKV", "Snapshot"}) rules[maintenance + name] = kRootReadRule;
  rules["/conclavepb.Clients/List"] = {[](const http::Message&) { return reads({}); }};  // polled, so not audited

  rules["/grpc.health.v1.Health/Check"] = rules["/grpc.health.v1.Health/Watch"] = kPublicRule;
  rules["/grpc.reflection.v1.ServerReflection/ServerReflectionInfo"] = kPublicRule;
  rules["/grpc.reflection.v1alpha.ServerReflection/ServerReflectionInfo"] = kPublicRule;
}

void add_auth_rules(Rules& rules) {
  const std::string service = "/etcdserverpb.Auth/";
  rules[service + "Authenticate"] = setup_rule_for<pb::AuthenticateRequest>(
      [](const auto& r) { return writes({.level = kAnyone}, user_target(r.name())); });
  rules[service + "AuthStatus"] = kStatusRule;
  rules[service + "AuthEnable"] = {[](const http::Message&) { return for_setup(administers()); }};
  rules[service + "AuthDisable"] = {
      [](const http::Message&) { return AccessPlan{.audited = true, .if_auth_required = IfAuthRequired::kNever}; }};
  rules[service + "UserList"] = rules[service + "RoleList"] = {
      [](const http::Message& request) { return for_setup(kRootReadRule.plan(request)); }};
  rules[service + "UserGet"] = setup_rule_for<pb::AuthUserGetRequest>([](const auto& r) {
    return AccessPlan{{.level = Demand::Level::kUser, .user = r.name()}, true, true, user_target(r.name())};
  });
  rules[service + "RoleGet"] = setup_rule_for<pb::AuthRoleGetRequest>([](const auto& r) {
    return AccessPlan{{.level = Demand::Level::kUser, .role = r.role()}, true, true, role_target(r.role())};
  });

  const auto on_user = [](const auto& r) { return administers(user_target(r.name())); };
  rules[service + "UserAdd"] = setup_rule_for<pb::AuthUserAddRequest>(on_user);
  rules[service + "UserDelete"] = setup_rule_for<pb::AuthUserDeleteRequest>(on_user);
  rules[service + "UserChangePassword"] = setup_rule_for<pb::AuthUserChangePasswordRequest>(on_user);
  rules[service + "UserGrantRole"] = setup_rule_for<pb::AuthUserGrantRoleRequest>(
      [](const auto& r) { return administers(user_target(r.user()) + ", " + role_target(r.role())); });
  rules[service + "UserRevokeRole"] = setup_rule_for<pb::AuthUserRevokeRoleRequest>(
      [](const auto& r) { return administers(user_target(r.name()) + ", " + role_target(r.role())); });
  rules[service + "RoleAdd"] =
      setup_rule_for<pb::AuthRoleAddRequest>([](const auto& r) { return administers(role_target(r.name())); });
  rules[service + "RoleDelete"] =
      setup_rule_for<pb::AuthRoleDeleteRequest>([](const auto& r) { return administers(role_target(r.role())); });
  rules[service + "RoleGrantPermission"] = setup_rule_for<pb::AuthRoleGrantPermissionRequest>([](const auto& r) {
    const authpb::Permission& granted = r.perm();
    const Access access = granted.permtype() == authpb::Permission::READ ? Access::kRead : Access::kWrite;
    AccessPlan plan = administers_permission(r.name(), access, granted.key(), granted.range_end());
    if (granted.permtype() == authpb::Permission::READWRITE) {
      plan.demand.keys.push_back({Access::kRead, granted.key(), granted.range_end()});
    }
    return plan;
  });
  rules[service + "RoleRevokePermission"] = setup_rule_for<pb::AuthRoleRevokePermissionRequest>([](const auto& r) {
    AccessPlan plan = administers_permission(r.role(), Access::kWrite, r.key(), r.range_end());
    plan.demand.keys.push_back({Access::kRead, r.key(), r.range_end()});
    return plan;
  });
}

}  // namespace

const AccessRule* find_access_rule(const std::string& method) {
  static const Rules rules = [] {
    Rules all;
    add_data_rules(all);
    add_once_rules(all);
    add_coordination_rules(all);
    add_operation_rules(all);
    add_auth_rules(all);
    return all;
  }();
  const auto found = rules.find(method);
  return found == rules.end() ? nullptr : &found->second;
}

}  // namespace rpc
