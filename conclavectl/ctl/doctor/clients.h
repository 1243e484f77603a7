// The heaviest clients of a surveyed cluster, for `conclavectl clients` and the console.
#pragma once

#include <array>
#include <cstdint>
#include <string>
#include <vector>

#include "ctl/doctor/survey.h"
#include "ctl/output/json.h"

namespace ctl {

// A figure that clients can be sorted by.
struct ClientFigure {
  const char* name;
  std::int64_t conclave::ClientLoad::*value;
  std::string conclave::ClientLoad::*key;  // the example that fits this figure
  double ordinary;  // about what a busy but healthy application reaches; it makes the figures comparable
};
inline constexpr std::array<ClientFigure, 6> kClientFigures = {
    {{"calls", &conclave::ClientLoad::calls_per_second, &conclave::ClientLoad::call_key, 1e3},
     {"bytes", &conclave::ClientLoad::bytes_per_second, &conclave::ClientLoad::call_key, 1e6},
     {"written", &conclave::ClientLoad::written_bytes, &conclave::ClientLoad::write_key, 1e8},
     {"connections", &conclave::ClientLoad::connections, &conclave::ClientLoad::call_key, 1e2},
     {"streams", &conclave::ClientLoad::streams, &conclave::ClientLoad::watch_key, 1e2},
     {"watches", &conclave::ClientLoad::watches, &conclave::ClientLoad::watch_key, 1e3}}};

// One client on all members that list it.
struct ClusterClient {
  conclave::ClientLoad load = {};  // the sums, without warnings
  std::vector<std::string> members = {};
  std::string key = {};  // the example for the figure that decided its rank
};

// Largest first by `figure`. Without one, each client is ranked by its most unusual figure.
std::vector<ClusterClient> heaviest_clients(const Survey& survey, const ClientFigure* figure = nullptr);

Json client_json(const ClusterClient& client);  // the key is in base64

}  // namespace ctl
