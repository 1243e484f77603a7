// clients: lists the clients that put the most load on the cluster.
#include "ctl/doctor/clients.h"

#include <algorithm>

#include "ctl/cli/context.h"
#include "ctl/output/failure.h"
#include "ctl/output/text.h"

namespace ctl {
namespace {

void print_clients(const Context& context, const std::vector<ClusterClient>& clients) {
  Table table{.header = {"user", "address", "calls/s", "bytes/s", "written", "connections", "streams", "watches",
                         "example key", "members"},
              .align_left = true};
  for (const auto& [load, members, key] : clients) {
    table.rows.push_back({load.user.empty() ? "-" : load.user, load.address, std::to_string(load.calls_per_second),
                          human_bytes(load.bytes_per_second), human_bytes(load.written_bytes),
                          std::to_string(load.connections), std::to_string(load.streams), std::to_string(load.watches),
                          key, join(members, " ")});
  }
  context.show_with_header(table);
}

void run_clients(Context& context, const Arguments& arguments) {
  const auto limit = static_cast<std::size_t>(arguments.integer("limit"));
  const auto* figure = std::ranges::find(kClientFigures, lower_case(arguments.text("sort")), &ClientFigure::name);
  MemberConnections connections(context.options());
  const Survey survey = survey_cluster(connections);
  std::vector<ClusterClient> clients = heaviest_clients(survey, figure != kClientFigures.end() ? figure : nullptr);
  if (limit != 0 && clients.size() > limit) clients.resize(limit);
  std::vector<std::string> missing;
  for (const MemberSurvey& found : survey.members) {
    if (!found.clients)
      missing.push_back(found.name() + ": " + (found.status ? found.clients.error().message : found.error));
  }
  if (missing.size() < survey.members.size()) {
    Json list = Json::array();
    for (const ClusterClient& client : clients) list.push_back(client_json(client));
    context.json() ? print_json(list) : print_clients(context, clients);
    flush_output();
  }
  if (!missing.empty()) throw Failure(Exit::kError, "cannot list the clients of " + join(missing, "; "));
}

std::vector<Command> clients_commands() {
  std::vector<std::string> orders = {"load"};
  for (const ClientFigure& figure : kClientFigures) orders.emplace_back(figure.name);
  return {{.name = "clients",
           .summary = "List the clients that put the most load on the cluster",
           .details = "A client is one user at one address. Rates cover the last 5 to 10 seconds, and \"written\" the "
                      "last 30 to 60 minutes. With authentication, this needs the role root. The exit code is 1 if a "
                      "member's clients are missing.",
           .example = "conclavectl clients\nconclavectl clients --sort watches -w json",
           .options = {{.name = "sort",
                        .value = "FIGURE",
                        .help = "Sort by this figure; load is each client's most unusual one",
                        .fallback = "load",
                        .choices = orders},
                       {.name = "limit",
                        .value = "COUNT",
                        .help = "Show this many clients; 0 is all that the members list",
                        .fallback = "20"}},
           .output = Output::kJsonAndTable,
           .has_fields = false,
           .run = run_clients}};
}

const Registrar clients_registrar(clients_commands);

}  // namespace
}  // namespace ctl
