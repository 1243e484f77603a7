// Serves the catalog over DNS, on UDP and TCP.
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>

#include "gateway/view/catalog.h"
#include "serve/listener.h"

namespace gateway {

struct DnsOptions {
  serve::Address listen = {};
  std::string domain = {};
  std::chrono::seconds ttl{};
  // Both are called for each query, and do not block.
  std::function<std::shared_ptr<const Catalog>()> catalog = nullptr;  // null gives SERVFAIL
  std::function<bool()> refused = nullptr;                            // true gives REFUSED
  // Receives warnings, on any thread.
  std::function<void(const std::string&)> log = nullptr;
};

// Serves queries from construction to destruction.
class DnsServer {
 public:
  // Throws std::invalid_argument for a bad domain, and std::runtime_error if it cannot listen.
  explicit DnsServer(DnsOptions options);
  ~DnsServer();

  const serve::Address& address() const;
  std::map<std::string, std::uint64_t> queries() const;  // by result, such as "NOERROR" or "dropped"

 private:
  class Impl;
  std::unique_ptr<Impl> impl_;
};

}  // namespace gateway
