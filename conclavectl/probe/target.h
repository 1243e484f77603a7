// What an HTTP, TCP or gRPC health check requests.
#pragma once

#include <chrono>
#include <map>
#include <optional>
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
  bool follow_redirects = true;  // otherwise a redirect is a failure
  bool operator==(const Target&) const = default;
};

// Returns the URL's host, without brackets. kInvalidArgument: a field is malformed or too large.
conclave::Result<std::string> validate(const Target& target);

// The target after a redirect to `location`. Empty unless that is an HTTP URL whose host is `host`, one of its
// `addresses`, or a name that `target` uses for it.
std::optional<Target> redirect(Target target, const std::string& location, const std::string& host,
                               std::vector<std::string> addresses);

// Whether two HTTP or gRPC targets request different paths or virtual hosts. Empty if one of them is a TCP target.
std::optional<bool> requests_differ(const Target& a, const Target& b);

}  // namespace probe
