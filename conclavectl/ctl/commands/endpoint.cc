// endpoint health, status and hashkv.
#include <algorithm>

#include "conclave/cluster_admin.h"
#include "ctl/cli/endpoints.h"
#include "ctl/commands/fields.h"
#include "ctl/output/failure.h"
#include "ctl/output/json.h"
#include "ctl/output/text.h"

namespace ctl {
namespace {

struct EndpointHealth {
  std::string took = {};
  std::string error = {};  // empty if healthy
};

// Both reads need a quorum. The user need not have access to the key.
conclave::Result<EndpointHealth> check_endpoint_health(const conclave::Maintenance& member) {
  const auto started = std::chrono::steady_clock::now();
  const auto read = member.client().get("health");
  EndpointHealth health{.took = human_duration(std::chrono::steady_clock::now() - started)};
  if (!read && read.error().detail.cause != conclave::ErrorCause::kRoleLacksAccess) {
    health.error = read.error().message;
  } else if (const auto alarms = conclave::ClusterAdmin(member.client()).alarms(); !alarms) {
    health.error = "Unable to fetch the alarm list: " + alarms.error().message;
  } else if (!alarms->empty()) {
    health.error = "Active Alarm(s): ";
    for (const conclave::Alarm& alarm : *alarms) health.error += std::string(to_string(alarm.type)) + " ";
  }
  return health;
}

void run_endpoint_health(Context& context, const Arguments& arguments) {
  const std::vector<std::string> endpoints = selected_endpoints(context, arguments);
  const auto results = query_endpoints(context, endpoints, check_endpoint_health);
  Table table{.header = {"endpoint", "health", "took", "error"}};
  Json list = Json::array();
  bool all_healthy = true;
  for (std::size_t i = 0; i < endpoints.size(); ++i) {
    const EndpointHealth health = results[i] ? *results[i] : EndpointHealth{.error = results[i].error().message};
    const bool healthy = health.error.empty();
    all_healthy = all_healthy && healthy;
    table.rows.push_back({endpoints[i], bool_text(healthy), health.took, health.error});
    list.push_back({{"endpoint", endpoints[i]}, {"health", healthy}, {"took", health.took}});
    if (!healthy) list.back()["error"] = health.error;
    if (context.fields()) {
      FieldPrinter(context)
          .text("Endpoint", endpoints[i])
          .flag("Health", healthy)
          .plain("Took", health.took)
          .plain("Error", health.error)
          .end_record();
    }
    if (context.format() != Format::kSimple) continue;
    if (healthy) {
      print_line(escape(endpoints[i]) + " is healthy: successfully committed proposal: took = " + health.took);
    } else {
      print_diagnostic(endpoints[i] + " is unhealthy: failed to commit proposal: " + health.error);
    }
  }
  if (context.json()) print_json(list);
  if (context.format() == Format::kTable) print_table(table);
  if (!all_healthy) throw Failure(Exit::kError, "unhealthy cluster");
}

Json status_json(const conclave::MemberStatus& status) {
  Json downgrade;
  if (const auto& info = status.downgrade)
    downgrade = without_empty({{"enabled", info->enabled}, {"targetVersion", info->target_version}});
  return without_empty({{"header", header_json(status.header)},
                        {"version", status.version},
                        {"dbSize", status.database_bytes},
                        {"leader", status.leader_id},
                        {"raftIndex", status.raft_index},
                        {"raftTerm", status.raft_term},
                        {"raftAppliedIndex", status.raft_applied_index},
                        {"errors", status.errors},
                        {"dbSizeInUse", status.database_bytes_in_use},
                        {"isLearner", status.learner},
                        {"storageVersion", status.storage_version},
                        {"dbSizeQuota", status.quota_bytes},
                        {"downgradeInfo", downgrade}});
}

std::vector<std::string> status_row(const std::string& endpoint, const conclave::MemberStatus& status) {
  const auto size = [](std::int64_t bytes) { return human_bytes(static_cast<std::uint64_t>(bytes)); };
  const std::int64_t unused =
      100 - status.database_bytes_in_use * 100 / std::max<std::int64_t>(status.database_bytes, 1);
  const auto downgrade = status.downgrade.value_or(conclave::DowngradeStatus{});
  return {endpoint,
          hex_id(status.header.member_id),
          status.version,
          status.storage_version,
          size(status.database_bytes),
          size(status.database_bytes_in_use),
          std::to_string(unused) + "%",
          size(status.quota_bytes),
          bool_text(status.is_leader()),
          bool_text(status.learner),
          std::to_string(status.raft_term),
          std::to_string(status.raft_index),
          std::to_string(status.raft_applied_index),
          join(status.errors, ", "),
          downgrade.target_version,
          bool_text(downgrade.enabled)};
}

void print_status_fields(const Context& context, const std::string& endpoint, const conclave::MemberStatus& status) {
  const auto downgrade = status.downgrade.value_or(conclave::DowngradeStatus{});
  FieldPrinter(context)
      .header(status.header)
      .text("Version", status.version)
      .text("StorageVersion", status.storage_version)
      .integer("DBSize", status.database_bytes)
      .integer("DBSizeInUse", status.database_bytes_in_use)
      .integer("DBSizeQuota", status.quota_bytes)
      .integer("Leader", status.leader_id)
      .flag("IsLearner", status.learner)
      .integer("RaftIndex", status.raft_index)
      .integer("RaftAppliedIndex", status.raft_applied_index)
      .plain("Errors", "[" + join(status.errors, " ") + "]")
      .text("Endpoint", endpoint)
      .text("DowngradeTargetVersion", downgrade.target_version)
      .flag("DowngradeEnabled", downgrade.enabled)
      .end_record();
}

void print_endpoint_results(const Context& context, const Table& table, const Json& list, std::size_t endpoints) {
  if (context.json()) {
    print_json(list);
  } else if (!context.fields()) {
    context.show(table);
  }
  if (table.rows.size() < endpoints) throw Failure(Exit::kError);
}

void run_endpoint_status(Context& context, const Arguments& arguments) {
  const std::vector<std::string> endpoints = selected_endpoints(context, arguments);
  const auto statuses = query_statuses(context, endpoints);
  Table table{.header = {"endpoint", "ID", "version", "storage version", "db size", "in use", "percentage not in use",
                         "quota", "is leader", "is learner", "raft term", "raft index", "raft applied index", "errors",
                         "downgrade target version", "downgrade enabled"}};
  Json list = Json::array();
  for (std::size_t i = 0; i < endpoints.size(); ++i) {
    if (const auto& status = statuses[i]) {
      if (context.fields()) print_status_fields(context, endpoints[i], *status);
      table.rows.push_back(status_row(endpoints[i], *status));
      list.push_back({{"Endpoint", endpoints[i]}, {"Status", status_json(*status)}});
    } else {
      print_diagnostic("Failed to get the status of endpoint " + endpoints[i] + " (" + status.error().message + ")");
    }
  }
  print_endpoint_results(context, table, list, endpoints.size());
}

void run_endpoint_hashkv(Context& context, const Arguments& arguments) {
  const conclave::Revision revision{arguments.integer("rev")};
  const std::vector<std::string> endpoints = selected_endpoints(context, arguments);
  const auto hashes = query_endpoints(context, endpoints,
                                      [&](const conclave::Maintenance& member) { return member.hash_kv(revision); });
  Table table{.header = {"endpoint", "hash", "hash revision"}};
  Json list = Json::array();
  for (std::size_t i = 0; i < endpoints.size(); ++i) {
    if (const auto& hash = hashes[i]) {
      table.rows.push_back({endpoints[i], std::to_string(hash->hash), std::to_string(number(hash->revision))});
      if (context.fields()) {
        FieldPrinter(context)
            .header(hash->header)
            .text("Endpoint", endpoints[i])
            .integer("Hash", hash->hash)
            .integer("HashRevision", number(hash->revision))
            .end_record();
      }
      const Json response = without_empty({{"header", header_json(hash->header)},
                                           {"hash", hash->hash},
                                           {"compact_revision", number(hash->compact_revision)},
                                           {"hash_revision", number(hash->revision)}});
      list.push_back({{"Endpoint", endpoints[i]}, {"HashKV", response}});
    } else {
      print_diagnostic("Failed to get the hash of endpoint " + endpoints[i] + " (" + hash.error().message + ")");
    }
  }
  print_endpoint_results(context, table, list, endpoints.size());
}

std::vector<Command> endpoint_commands() {
  return {{.name = "endpoint",
           .summary = "Query each endpoint separately",
           .options = {{.name = "cluster", .help = "Query all members instead of --endpoints"}},
           .subcommands = {{.name = "hashkv",
                            .summary = "Print the hash of each member's key history",
                            .example = "conclavectl endpoint hashkv --cluster --rev 1200",
                            .options = {{.name = "rev", .value = "REVISION", .help = "Hash up to this revision"}},
                            .output = Output::kJsonAndTable,
                            .run = run_endpoint_hashkv},
                           {.name = "health",
                            .summary = "Check that each member has a quorum and that no alarm is active",
                            .example = "conclavectl endpoint health --cluster",
                            .output = Output::kJsonAndTable,
                            .run = run_endpoint_health},
                           {.name = "status",
                            .summary = "Print each member's version, database size and Raft state",
                            .example = "conclavectl endpoint status --cluster -w table",
                            .output = Output::kJsonAndTable,
                            .run = run_endpoint_status}}}};
}

const Registrar endpoint_registrar(endpoint_commands);

}  // namespace
}  // namespace ctl
