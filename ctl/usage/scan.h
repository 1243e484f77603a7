// Measures the live data and the history below a prefix, through the etcd API. It changes nothing.
#pragma once

#include <chrono>
#include <functional>
#include <optional>
#include <stop_token>

#include "conclave/client.h"
#include "ctl/output/json.h"
#include "ctl/usage/tally.h"

namespace ctl {

enum class UsageHistory : std::uint8_t {
  kNone,
  kExact,      // from a replay
  kEstimated,  // see version_estimate.h
};

struct UsageOptions {
  conclave::ClientOptions connection = {};  // the endpoints, TLS settings and timeout of the client
  std::string prefix = {};
  std::int64_t depth = 1;
  std::optional<UsageHistory> history = std::nullopt;               // unset: exact if that is safe for the server
  std::chrono::milliseconds time_limit = std::chrono::seconds(20);  // a watch may take 15 s to report its progress
  std::stop_token stop = {};
  std::function<void(std::uint64_t versions_read)> on_progress = nullptr;
};

struct UsageReport {
  conclave::Revision revision{};
  UsageHistory history = UsageHistory::kNone;
  std::vector<UsageRow> rows = {};  // largest first
  UsageRow total = {};
  std::string incomplete = {};  // if not empty, why the figures are only lower bounds
};

// Returns an incomplete report at the time limit, or if compactions keep overtaking the scan. Other failures throw
// conclave::Exception.
UsageReport scan_usage(const conclave::Client& client, const UsageOptions& options);

Json usage_json(const UsageReport& report, std::size_t rows_max);

}  // namespace ctl
