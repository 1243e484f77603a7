// member add, remove, update, promote and list.
#include <set>

#include "conclave/cluster_admin.h"
#include "ctl/cli/endpoints.h"
#include "ctl/cli/words.h"
#include "ctl/commands/fields.h"
#include "ctl/output/failure.h"
#include "ctl/output/json.h"
#include "ctl/output/text.h"

namespace ctl {
namespace {

using ClusterMembers = std::vector<conclave::ClusterMember>;

Json member_json(const Context& context, const conclave::ClusterMember& member) {
  return without_empty({{"ID", context.hex() ? Json(hex_id(member.id)) : Json(member.id)},
                        {"name", member.name},
                        {"peerURLs", member.peer_urls},
                        {"clientURLs", member.client_urls},
                        {"isLearner", member.learner}});
}

void print_members_json(const Context& context, const ClusterMembers& members, const Json& added = {}) {
  const conclave::ResponseHeader header = Context::header();
  Json json = {{"header", header_json(header)}, {"member", added}};
  if (context.hex()) {
    json["header"]["cluster_id"] = hex_id(header.cluster_id);
    json["header"]["member_id"] = hex_id(header.member_id);
  }
  for (const conclave::ClusterMember& member : members) json["members"].push_back(member_json(context, member));
  print_json(without_empty(json));
}

void print_member_fields(const Context& context, const ClusterMembers& members) {
  FieldPrinter(context).header();
  for (const conclave::ClusterMember& member : members) {
    FieldPrinter(context)
        .id("ID", member.id)
        .text("Name", member.name)
        .each("PeerURL", member.peer_urls)
        .each("ClientURL", member.client_urls)
        .flag("IsLearner", member.learner)
        .end_record();
  }
}

void print_member_change(const Context& context, std::uint64_t id, const std::string& change,
                         const ClusterMembers& members) {
  if (context.json()) return print_members_json(context, members);
  if (context.fields()) return print_member_fields(context, members);
  print_line("Member " + pad_left(hex_id(id), 16) + " " + change + " cluster " +
             pad_left(hex_id(Context::header().cluster_id), 16));
}

std::uint64_t member_argument(const Arguments& arguments) { return parse_hex_id(arguments.positional[0], "member ID"); }

std::vector<std::string> peer_urls_option(const Arguments& arguments) {
  std::vector<std::string> urls = arguments.list("peer-urls");
  if (urls.empty()) throw Failure(Exit::kBadArguments, "--peer-urls is required");
  return urls;
}

// A new voter counts toward the quorum before it has started.
void warn_about_quorum(Context& context, const std::string& name) {
  const ClusterMembers members = conclave::ClusterAdmin(context.client()).members().or_throw();
  std::size_t voters = 0;
  std::vector<std::string> endpoints = context.options().endpoints;
  for (const conclave::ClusterMember& member : members) {
    voters += member.learner ? 0 : 1;
    endpoints.insert(endpoints.end(), member.client_urls.begin(), member.client_urls.end());
  }
  std::set<std::uint64_t> responding;
  for (const auto& status : query_statuses(context, endpoints)) {
    if (status && !status->learner && status->header.cluster_id == Context::header().cluster_id)
      responding.insert(status->header.member_id);
  }
  const std::size_t quorum = (voters + 1) / 2 + 1;
  const bool quorum_grows = voters % 2 == 1;
  if (responding.size() > quorum || (responding.size() == quorum && !quorum_grows)) return;
  warn("with \"" + name + "\", the quorum is " + std::to_string(quorum) + " of " + std::to_string(voters + 1) +
       " voting members, and " + std::to_string(responding.size()) + " responded. Until \"" + name +
       "\" has started, " +
       (responding.size() < quorum ? "the cluster cannot serve requests. " : "one failure stops the cluster. ") +
       "It is safer to add a member with --learner and promote it once it has caught up.");
}

void run_member_add(Context& context, const Arguments& arguments) {
  const std::string& name = arguments.positional[0];
  const std::vector<std::string> urls = peer_urls_option(arguments);
  if (name.empty() || name.find_first_of(",=") != std::string::npos)
    throw Failure(Exit::kBadArguments, "a member name must not be empty or contain \",\" or \"=\"");
  const bool learner = arguments.flag("learner");
  if (!learner) warn_about_quorum(context, name);
  const auto added = conclave::ClusterAdmin(context.client()).add_member(urls, {.learner = learner}).or_throw();
  if (context.json()) return print_members_json(context, added.members, member_json(context, added.member));
  if (context.fields()) return print_member_fields(context, {added.member});
  print_member_change(context, added.member.id, learner ? "added as learner to" : "added to", added.members);
  std::vector<std::string> cluster;
  for (const conclave::ClusterMember& member : added.members) {
    for (const std::string& url : member.peer_urls)
      cluster.push_back((member.id == added.member.id ? name : member.name) + "=" + url);
  }
  print_line("\nETCD_NAME=" + quote(name));
  print_line("ETCD_INITIAL_CLUSTER=" + quote(join(cluster, ",")));
  print_line("ETCD_INITIAL_ADVERTISE_PEER_URLS=" + quote(join(urls, ",")));
  print_line("ETCD_INITIAL_CLUSTER_STATE=\"existing\"");
}

void run_member_remove(Context& context, const Arguments& arguments) {
  const std::uint64_t id = member_argument(arguments);
  const ClusterMembers members = conclave::ClusterAdmin(context.client()).remove_member(id).or_throw();
  print_member_change(context, id, "removed from", members);
}

void run_member_update(Context& context, const Arguments& arguments) {
  const std::uint64_t id = member_argument(arguments);
  const std::vector<std::string> urls = peer_urls_option(arguments);
  const ClusterMembers members = conclave::ClusterAdmin(context.client()).update_member(id, urls).or_throw();
  print_member_change(context, id, "updated in", members);
}

void run_member_promote(Context& context, const Arguments& arguments) {
  const std::uint64_t id = member_argument(arguments);
  const ClusterMembers members = conclave::ClusterAdmin(context.client()).promote_member(id).or_throw();
  print_member_change(context, id, "promoted in", members);
}

void run_member_list(Context& context, const Arguments& arguments) {
  const bool serializable = arguments.text("consistency") == "s";
  const auto members = conclave::ClusterAdmin(context.client()).members({.serializable = serializable}).or_throw();
  if (context.json()) return print_members_json(context, members);
  if (context.fields()) return print_member_fields(context, members);
  Table table{.header = {"ID", "status", "name", "peer addrs", "client addrs", "is learner"}};
  for (const conclave::ClusterMember& member : members) {
    table.rows.push_back({hex_id(member.id), member.name.empty() ? "unstarted" : "started", member.name,
                          join(member.peer_urls, ","), join(member.client_urls, ","), bool_text(member.learner)});
  }
  context.show(table);
}

std::vector<Command> member_commands() {
  const Option peer_urls{.name = "peer-urls", .value = "URLS", .help = "The member's peer URLs, separated by commas"};
  return {{.name = "member",
           .summary = "Manage the cluster's members",
           .subcommands = {
               {.name = "add",
                .usage = "NAME",
                .min_arguments = 1,
                .max_arguments = 1,
                .summary = "Add a member and print the settings to start it with",
                .details = "A voting member counts toward the quorum at once. The command warns if the cluster then "
                           "depends on it.",
                .example = "conclavectl member add m4 --peer-urls http://10.0.0.4:2380 --learner",
                .options = {peer_urls, {.name = "learner", .help = "Add it without a vote, to be promoted later"}},
                .run = run_member_add},
               {.name = "list",
                .summary = "List the members",
                .example = "conclavectl member list -w table",
                .options = {{.name = "consistency",
                             .value = "LEVEL",
                             .help = "Linearizable, or serializable, which needs no quorum",
                             .fallback = "l",
                             .choices = {"l", "s"}}},
                .output = Output::kJsonAndTable,
                .run = run_member_list},
               {.name = "promote",
                .usage = "ID",
                .min_arguments = 1,
                .max_arguments = 1,
                .summary = "Make a learner that has caught up a voting member",
                .example = "conclavectl member promote 8e9e05c52164694d",
                .run = run_member_promote},
               {.name = "remove",
                .usage = "ID",
                .min_arguments = 1,
                .max_arguments = 1,
                .summary = "Remove a member",
                .example = "conclavectl member remove 8e9e05c52164694d",
                .run = run_member_remove},
               {.name = "update",
                .usage = "ID",
                .min_arguments = 1,
                .max_arguments = 1,
                .summary = "Change a member's peer URLs",
                .example = "conclavectl member update 8e9e05c52164694d --peer-urls http://10.0.1.4:2380",
                .options = {peer_urls},
                .run = run_member_update}}}};
}

const Registrar member_registrar(member_commands);

}  // namespace
}  // namespace ctl
