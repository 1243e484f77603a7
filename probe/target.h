// What an HTTP, TCP or gRPC health check requests.
#pragma once

#include <chrono>
#include <map>
#include <string>
#include <vector>

#include "conclave/result.h"

namespace probe {

struct Target {
  // http[s]://HOST[:PORT][/PATH], tcp://HOST:PORT or grpc[s]://HOST:PORT[/SERVICE]
  std::string url = {};
  std::chrono::milliseconds timeout{};
  std::string method = "GET";  // or HEAD or OPTIONS
  std::map<std::string, std::vector<std::string>> headers = {};
  std::string tls_server_name = {};
  bool tls_skip_verify = false;
  bool operator==(const Target&) const = default;
};

// Returns the URL's host, without brackets. kInvalidArgument: a field is malformed or too large.
conclave::Result<std::string> validate(const Target& target);

}  // namespace probe
