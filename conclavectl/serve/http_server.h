// An HTTP/1.1 server with optional TLS, for the console and the gateway.
#pragma once

#include <chrono>
#include <cstddef>
#include <exception>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "serve/listener.h"

struct MHD_Daemon;

namespace serve {

inline constexpr std::size_t kSmallBodyBytesMax = std::size_t{16} << 10U;

using Fields = std::multimap<std::string, std::string, std::less<>>;

struct HttpRequest {
  std::string method = {};
  std::string path = {};
  Fields query = {};    // decoded
  Fields headers = {};  // names in lower case
  Fields cookies = {};
  std::string body = {};
  std::string peer = {};                 // the client's IP address
  bool body_too_large = false;           // it exceeded the limit, and was discarded
  std::exception_ptr refusal = nullptr;  // what admit_large_body threw; the body was discarded

  std::string header(const std::string& name) const;  // empty if absent
  // Prevents DNS rebinding: the Host header must be an IP address, "localhost" or one of `allowed_hosts`.
  bool has_allowed_host(const std::vector<std::string>& allowed_hosts) const;
  std::string host_name() const;  // without the port
};

struct HttpResponse {
  unsigned status = 200;
  std::vector<std::pair<std::string, std::string>> headers = {};
  std::string body = {};
  std::shared_ptr<const std::string> shared_body = nullptr;  // sent instead of `body`, without a copy
};

// A request that awaits its response. Any thread may hold it. Destroying it first sends status 503.
class Exchange {
 public:
  class State;
  explicit Exchange(std::shared_ptr<State> state) : state_(std::move(state)) {}
  Exchange(Exchange&&) = default;
  ~Exchange();

  const HttpRequest& request() const;
  void respond(HttpResponse response) const;  // only the first call counts
  bool client_has_left() const;

 private:
  std::shared_ptr<State> state_;
};

struct KeyPair {
  std::string certificate = {};  // PEM text
  std::string key = {};

  bool operator==(const KeyPair&) const = default;
};

// Both functions are called on a thread of the server.
struct TlsOptions {
  KeyPair pair = {};
  // Optional. Polled for a renewed pair. If it throws or returns an unusable pair, the previous one stays in use.
  std::function<KeyPair()> reread = nullptr;
  std::function<void(const std::string&)> log = nullptr;  // required with `reread`
};

struct ListenOptions {
  Address address = {};
  std::optional<TlsOptions> tls = {};
};

class Certificate;

class HttpServer {
 public:
  struct Handler {
    // True: each connection has a thread, and `handle` responds before it returns. False: one thread serves all
    // connections, and `handle` must not block, but may respond later.
    bool blocks = false;
    unsigned connections_max = 0;
    // Of the request line and headers, as the library stores them: cookies count twice, and each header and cookie
    // takes 64 more bytes. A larger request gets status 414 or 431, and does not reach `handle`.
    std::size_t header_bytes_max = 0;
    std::size_t body_bytes_max = 0;
    std::chrono::seconds idle_max{};
    std::function<void(Exchange)> handle = nullptr;  // must not throw
    // Optional. Called before a body grows beyond kSmallBodyBytesMax. Throws to refuse it.
    std::function<void(const HttpRequest&)> admit_large_body = nullptr;
  };

  // Throws std::runtime_error if it cannot listen.
  HttpServer(const ListenOptions& options, Handler handler);
  ~HttpServer();  // waits for running handlers; no other exchange may be left without a response
  HttpServer(const HttpServer&) = delete;
  HttpServer& operator=(const HttpServer&) = delete;

  std::string url() const { return (certificate_ ? "https://" : "http://") + listener_.address.text(); }
  bool is_exposed() const { return !certificate_ && !listener_.is_loopback; }  // to other hosts, without TLS

 private:
  Handler handler_;
  const std::unique_ptr<Certificate> certificate_;  // null without TLS
  const Listener listener_;
  MHD_Daemon* daemon_ = nullptr;
};

}  // namespace serve
