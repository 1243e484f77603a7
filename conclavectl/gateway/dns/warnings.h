// Warnings about services that DNS cannot serve.
#pragma once

#include <absl/container/flat_hash_set.h>
#include <absl/synchronization/mutex.h>

#include <string>

#include "gateway/dns/dns_server.h"

namespace gateway::dns {

// Logs up to 100 distinct messages per hour. Thread-safe.
class Warnings {
 public:
  explicit Warnings(const DnsOptions& options) : log_(options.log) {}
  void add(const std::string& message);

 private:
  const std::function<void(const std::string&)> log_;
  absl::Mutex mutex_;
  absl::flat_hash_set<std::string> logged_ ABSL_GUARDED_BY(mutex_);
  std::chrono::steady_clock::time_point next_reset_ ABSL_GUARDED_BY(mutex_);
};

// Checks the name, tags and addresses of a service. `domain` has the form of Query::name.
void check_names(const Service& service, const std::string& domain, Warnings& warnings);

}  // namespace gateway::dns
