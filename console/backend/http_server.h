// An HTTP/1.1 server with optional TLS. Each connection has its own thread, so the handler may block.
#pragma once

#include <cstddef>
#include <cstdint>
#include <exception>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

struct MHD_Daemon;

namespace console {

inline constexpr std::size_t kSmallBodyBytesMax = std::size_t{16} << 10U;
inline constexpr std::size_t kBodyBytesMax = std::size_t{8} << 20U;

struct HttpRequest {
  std::string method = {};
  std::string path = {};
  std::map<std::string, std::string> query = {};    // decoded
  std::map<std::string, std::string> headers = {};  // names in lower case
  std::map<std::string, std::string> cookies = {};
  std::string body = {};
  bool body_too_large = false;           // it exceeded kBodyBytesMax, and was discarded
  std::exception_ptr refusal = nullptr;  // what admit_large_body threw; the body was discarded

  std::string header(const std::string& name) const;  // empty if absent
};

struct HttpResponse {
  unsigned status = 200;
  std::vector<std::pair<std::string, std::string>> headers = {};
  std::string body = {};
};

struct ListenOptions {
  std::string host = {};         // a name or an address, without brackets
  std::uint16_t port = 0;        // zero: any free port
  std::string certificate = {};  // PEM text; empty: no TLS
  std::string key = {};
};

class HttpServer {
 public:
  struct Handler {
    std::function<HttpResponse(const HttpRequest&)> respond;  // must not throw
    // Called before a body grows beyond kSmallBodyBytesMax. Throws to refuse it.
    std::function<void(const HttpRequest&)> admit_large_body;
  };

  // Throws std::runtime_error if it cannot listen.
  HttpServer(const ListenOptions& options, Handler handler);
  ~HttpServer();  // waits for running handlers
  HttpServer(const HttpServer&) = delete;
  HttpServer& operator=(const HttpServer&) = delete;

  std::uint16_t port() const { return port_; }
  bool is_loopback() const { return is_loopback_; }

 private:
  Handler handler_;
  std::uint16_t port_ = 0;
  bool is_loopback_ = false;
  MHD_Daemon* daemon_ = nullptr;
};

}  // namespace console
