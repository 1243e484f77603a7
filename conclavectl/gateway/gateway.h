// The discovery gateway: serves the registry through DNS, Prometheus service discovery and Consul's API.
#pragma once

#include <chrono>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "conclave/client.h"
#include "serve/http_server.h"

namespace gateway {

struct GatewayOptions {
  conclave::ClientOptions client = {};
  serve::ListenOptions listen = {};
  std::vector<std::string> allowed_hosts = {};
  serve::Address dns_listen = {};
  std::string domain = {};
  std::chrono::seconds dns_ttl{};
  std::string datacenter = {};
  std::string advertised_address = {};  // of this host; may be empty
  std::string check_networks = {};      // "CIDR,..."; empty: no active checks
  std::string check_ca_file = {};
  std::string registry_prefix = {};
  std::chrono::milliseconds expiry_protection{};
  std::vector<std::string> key_prefixes = {};
  bool anonymous_dns = false;
  bool anonymous_http = false;
  std::string version = {};
  std::function<void(const std::string& line)> log = nullptr;  // called from any thread
};

// Serves requests from construction to destruction.
class Gateway {
 public:
  // `client` was opened with options.client. Throws if an option is invalid, or if it cannot listen.
  Gateway(const conclave::Client& client, const GatewayOptions& options);
  ~Gateway();

  const serve::HttpServer& http() const;
  const serve::Address& dns_address() const;

 private:
  struct Parts;
  std::unique_ptr<Parts> parts_;
};

}  // namespace gateway
