// Settings shared by http::Server and its I/O threads.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <string>
#include <vector>

#include "http/router/handler.h"
#include "http/wire/limits.h"
#include "tls/tls_context.h"

namespace http {

// The protocols that a port accepts, detected from the first bytes. Other connections are closed.
enum class Serves : uint8_t { kAll, kGrpc, kHttp1 };

// For HTTP/2 connections.
struct KeepaliveOptions {
  std::chrono::nanoseconds client_interval_min{0};  // between a client's pings; 0: no limit
  std::chrono::nanoseconds interval{0};             // of silence before the server pings; 0: never
  std::chrono::nanoseconds timeout{0};              // for any input after that ping; 0: no pings
};

struct ServerOptions {
  size_t io_threads = 1;
  Limits limits = {};
  BatchHooks hooks = {};
  TlsOptions tls = {};  // for https:// and unixs://
  // Thread-safe. Calls with `hasleader: true` are rejected while there is no leader, and their streams end after
  // `leaderless_max` without one; gRPC streams after three times that.
  std::function<bool()> has_leader = {};
  std::chrono::milliseconds leaderless_max{1000};
  // Thread-safe. True while clients should use another server (README.md, "Refused calls").
  std::function<bool()> refuses_clients = {};
  // Neither applies to gRPC; empty or "*" allows all.
  std::vector<std::string> cors_origins = {};    // origins of the web pages that may send requests
  std::vector<std::string> host_whitelist = {};  // host names accepted on connections without TLS
  KeepaliveOptions keepalive = {};
  bool reuse_port = false;
};

}  // namespace http
