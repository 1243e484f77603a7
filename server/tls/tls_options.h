// The TLS settings of the client port or the peer port.
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <string>
#include <vector>

namespace http {

enum class TlsVersion : uint8_t { k1_2, k1_3 };

struct TlsOptions {
  std::string cert_file = {};         // PEM: the certificate, then its intermediate CAs. Required to accept connections
  std::string key_file = {};          // PEM, unencrypted
  std::string client_cert_file = {};  // for outgoing connections; empty: cert_file
  std::string client_key_file = {};
  // Root or intermediate CAs; empty: the system's. Setting it implies `client_cert_auth`.
  std::string trusted_ca_file = {};
  std::string crl_file = {};
  // If not empty, every verified certificate must match one entry.
  std::vector<std::string> allowed_common_names = {};
  std::vector<std::string> allowed_hostnames = {};
  bool client_cert_auth = false;
  bool verify_servers = true;  // of outgoing connections
  TlsVersion min_version = TlsVersion::k1_2;
  TlsVersion max_version = TlsVersion::k1_3;
  std::vector<std::string> cipher_suites = {};  // Go's names
  std::function<void()> before_reload = [] {};  // on the thread that reloads the files
  std::chrono::milliseconds reload_period = std::chrono::seconds(1);
};

}  // namespace http
