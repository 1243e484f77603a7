// Measures the live data and the history below a prefix, through the etcd API. It changes nothing.
#pragma once

#include <chrono>
#include <functional>
#include <stop_token>

#include "conclave/client.h"
#include "ctl/output/json.h"
#include "ctl/usage/tally.h"

namespace ctl {

struct UsageOptions {
  conclave::ClientOptions connection = {};  // the endpoints, TLS settings and timeout of the client
  std::string prefix = {};
  std::int64_t depth = 1;
  bool history = true;  // it is read only if the server's metrics identify it as Conclave
  std::chrono::milliseconds time_limit = std::chrono::seconds(20);  // through a proxy, progress reports take 15 s
  std::stop_token stop = {};
  std::function<void(std::uint64_t versions_read)> on_progress = nullptr;
};

struct UsageReport {
  conclave::Revision revision{};
  bool has_history = false;
  std::vector<UsageRow> rows = {};  // largest first
  UsageRow total = {};
  std::string incomplete = {};  // if not empty, why the figures are only lower bounds
};

// Returns an incomplete report at the time limit, or if compactions keep overtaking the scan. Other failures throw
// conclave::Exception.
UsageReport scan_usage(const conclave::Client& client, const UsageOptions& options);

Json usage_json(const UsageReport& report, std::size_t rows_max);

}  // namespace ctl
