// Follows the state of the gateway, and reports it in the log and on the health and metrics routes.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <thread>
#include <vector>

#include "gateway/http/route.h"

namespace gateway {

struct Traffic {
  std::map<std::string, std::uint64_t> http_responses;  // by status
  std::map<std::string, std::uint64_t> dns_queries;     // by result
  std::size_t blocked_queries = 0;
};

std::vector<Route> monitoring_routes(std::function<Traffic()> traffic);

// Returns a thread that polls users and roles, completes the first load of `keys`, and logs changes of the state.
std::jthread start_monitor(const Backend& backend, std::deque<KeyView>& keys, bool anonymous_dns, const Log& log);

}  // namespace gateway
