#include "ctl/doctor/clients.h"

#include <algorithm>
#include <map>

#include "conclave/text.h"
#include "ctl/doctor/checks.h"
#include "ctl/output/text.h"

namespace ctl {
namespace {

void add_client_load(conclave::ClientLoad& sum, const conclave::ClientLoad& part) {
  for (const ClientFigure& figure : kClientFigures) {
    const bool is_largest_part = part.*figure.value > sum.*figure.value;
    if (!(part.*figure.key).empty() && (is_largest_part || (sum.*figure.key).empty()))
      sum.*figure.key = part.*figure.key;
    sum.*figure.value += part.*figure.value;
  }
}

std::string client_name(const conclave::ClientLoad& load) {
  return (load.user.empty() ? "the client" : "user \"" + load.user + "\"") + " at " + load.address;
}

}  // namespace

std::vector<ClusterClient> heaviest_clients(const Survey& survey, const ClientFigure* figure) {
  std::map<std::pair<std::string, std::string>, ClusterClient> by_name;
  for (const MemberSurvey& found : survey.members) {
    if (!found.clients) continue;
    for (const conclave::ClientLoad& part : *found.clients) {
      const ClusterClient first{.load = {.user = part.user, .address = part.address}};
      ClusterClient& client = by_name.try_emplace({part.address, part.user}, first).first->second;
      add_client_load(client.load, part);
      client.members.push_back(found.name());
    }
  }
  std::multimap<double, ClusterClient, std::greater<>> ranked;
  for (auto& [name, client] : by_name) {
    const auto weight = [&load = client.load](const ClientFigure& of) {
      return static_cast<double>(load.*of.value) / of.ordinary;
    };
    const ClientFigure& decisive = figure != nullptr ? *figure : *std::ranges::max_element(kClientFigures, {}, weight);
    client.key = client.load.*decisive.key;
    const double rank = weight(decisive);
    ranked.emplace(rank, std::move(client));
  }
  std::vector<ClusterClient> clients;
  clients.reserve(ranked.size());
  for (auto& [rank, client] : ranked) clients.push_back(std::move(client));
  return clients;
}

Json client_json(const ClusterClient& client) {
  const conclave::ClientLoad& load = client.load;
  return {{"user", load.user},
          {"address", load.address},
          {"members", client.members},
          {"calls_per_second", load.calls_per_second},
          {"bytes_per_second", load.bytes_per_second},
          {"written_bytes", load.written_bytes},
          {"connections", load.connections},
          {"streams", load.streams},
          {"watches", load.watches},
          {"key", conclave::base64_encode(client.key)}};
}

Findings check_clients(const Survey& survey) {
  Findings findings;
  std::map<std::string, std::vector<std::string>> members_by_error;
  for (const MemberSurvey& found : survey.members) {
    if (!found.clients) {
      if (found.status) members_by_error[found.clients.error().message].push_back(found.name());
      continue;
    }
    for (const conclave::ClientLoad& load : *found.clients) {
      for (const conclave::ClientWarning& warning : load.warnings) {
        findings.push_back({Severity::kWarning,
                            found.name() + ": " + client_name(load) + " " + warning.text +
                                (warning.key.empty() ? "" : "; one of its keys is \"" + warning.key + "\""),
                            "Compare it with the others by conclavectl clients. If it is at fault, stop it; see "
                            "\"A faulty application\" in docs/operate/troubleshooting.md."});
      }
    }
  }
  for (const auto& [error, names] : members_by_error)
    findings.push_back({Severity::kUnknown, join(names, ", ") + ": cannot list the clients: " + error});
  if (!findings.empty()) return findings;
  const std::vector<ClusterClient> clients = heaviest_clients(survey, &kClientFigures.front());
  if (clients.empty()) return {{Severity::kUnknown, "no member lists its clients"}};
  return {{Severity::kOk, "no client is near a limit; the busiest is " + client_name(clients.front().load) + ", with " +
                              std::to_string(clients.front().load.calls_per_second) + " calls per second"}};
}

}  // namespace ctl
