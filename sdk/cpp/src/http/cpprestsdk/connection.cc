// A connection is a client of cpprestsdk of its own: the only way to know how long it was idle, and whether a request
// may have left.
//
// cpprestsdk itself would send a request again when a pooled connection turns out closed; request bodies are streams
// that cannot rewind, which makes it report the failure instead.
#include <cpprest/http_client.h>
#include <fcntl.h>
#include <netinet/in.h>
#include <sys/socket.h>

#include <boost/asio/ip/tcp.hpp>
#include <boost/asio/ssl/stream.hpp>
#include <cerrno>
#include <cstdlib>
#include <exception>
#include <filesystem>
#include <mutex>
#include <stdexcept>
#include <system_error>
#include <utility>

#include "http/cpprestsdk/streams.h"
#include "http/cpprestsdk/threads.h"
#include "http/dialer.h"
#include "http/exchange.h"
#include "http/tls.h"

namespace conclave::inline v1::internal {

namespace {

using web::http::client::http_client;
using web::http::client::http_client_config;

// cpprestsdk's limit for each single read. Deadlines are ours; this one only must not come first.
constexpr std::chrono::hours kReadTimeout{24};

using Socket = boost::asio::ip::tcp::socket;

// Thrown into cpprestsdk before it writes to a pooled connection that the member has closed: nothing was sent.
struct StaleConnection : std::runtime_error {
  StaleConnection() : std::runtime_error("the connection was closed while idle") {}
};

// cpprestsdk cannot tell whether a pooled connection still stands; a look into the receive buffer can: an idle one has
// nothing to read.
void refuse_stale(Socket& socket) {
  if (!socket.is_open()) return;
  char byte = 0;
  const auto n = ::recv(socket.native_handle(), &byte, 1, MSG_PEEK | MSG_DONTWAIT);
  if (n >= 0 || (errno != EAGAIN && errno != EWOULDBLOCK)) throw StaleConnection();
}

// cpprestsdk calls these before each request, with its asio socket or with the TLS stream over it.
void refuse_stale_plain(web::http::client::native_handle handle) { refuse_stale(*static_cast<Socket*>(handle)); }
void refuse_stale_tls(web::http::client::native_handle handle) {
  refuse_stale(static_cast<boost::asio::ssl::stream<Socket&>*>(handle)->next_layer());
}

// cpprestsdk opens its sockets without SOCK_CLOEXEC, and shows them only before that. So they are found by the port
// that they are connected to.
void close_on_exec(int port) {
  std::error_code error;
  for (std::filesystem::directory_iterator it("/proc/self/fd", error), end; !error && it != end; it.increment(error)) {
    const int fd = std::atoi(it->path().filename().c_str());
    const int flags = ::fcntl(fd, F_GETFD);
    if (flags < 0 || (flags & FD_CLOEXEC) != 0) continue;
    sockaddr_in6 peer{};  // the port lies where that of an IPv4 address does
    socklen_t size = sizeof peer;
    if (::getpeername(fd, reinterpret_cast<sockaddr*>(&peer), &size) != 0) continue;
    const bool internet = peer.sin6_family == AF_INET || peer.sin6_family == AF_INET6;
    if (internet && ntohs(peer.sin6_port) == port) ::fcntl(fd, F_SETFD, flags | FD_CLOEXEC);
  }
}

http_client_config config_of(const Target& target) {
  http_client_config config;
  config.set_timeout(kReadTimeout);
  config.set_max_redirects(0);
  config.set_nativehandle_options(target.tls ? &refuse_stale_tls : &refuse_stale_plain);
  if (target.tls) {
    config.set_ssl_context_callback(
        [texts = target.tls()](boost::asio::ssl::context& context) { set_up(context, *texts); });
  }
  return config;
}

class CpprestConnection : public HttpConnection, public std::enable_shared_from_this<CpprestConnection> {
 public:
  CpprestConnection(const Target& target, std::string host_header)
      : port_(target.port), host_header_(std::move(host_header)), client_(target.url, config_of(target)) {}

  void carry(std::shared_ptr<HttpExchange> exchange) override {
    const StreamRequest& wanted = exchange->request();
    const auto body = std::make_shared<BodyReader>(wanted.head, wanted.tail);
    {
      std::scoped_lock lock(mutex_);
      if (closed_) return;
      body_ = body;
    }
    if (exchange->tail_ready()) body->finish();
    web::http::http_request request(web::http::methods::POST);
    request.set_request_uri(wanted.path);
    if (!host_header_.empty()) request.headers().add("Host", host_header_);
    for (const auto& [name, value] : exchange->headers()) request.headers().add(name, value);
    // Go's server, which etcd stands on, otherwise drops what it has not read of the body when it begins to answer.
    if (exchange->lasting()) request.headers().add("Connection", "close");
    request.set_body(concurrency::streams::streambuf<std::uint8_t>(body).create_istream(), body->bytes(),
                     "application/json");
    const auto writer =
        std::make_shared<ReplyWriter>([exchange](std::string_view piece) { exchange->on_piece(piece); });
    request.set_response_stream(concurrency::streams::streambuf<std::uint8_t>(writer).create_ostream());
    request.set_progress_handler(
        [self = shared_from_this(), exchange](web::http::message_direction::direction direction, utility::size64_t) {
          if (direction == web::http::message_direction::upload) self->leaving(*exchange);
        });
    send(std::move(request), std::move(exchange));
  }

  void finish() override {
    std::unique_lock lock(mutex_);
    const auto body = body_;
    lock.unlock();
    if (body) body->finish();
  }

  void close() override {
    {
      std::scoped_lock lock(mutex_);
      closed_ = true;
    }
    give_up_.cancel();
    finish();  // cpprestsdk may be waiting for the rest of the body
  }

 private:
  void send(web::http::http_request request, std::shared_ptr<HttpExchange> exchange) {
    try {
      client_.request(std::move(request), give_up_.get_token())
          .then([exchange](web::http::http_response response) {
            exchange->on_headers(response.status_code());
            return response.content_ready();
          })
          .then([exchange](pplx::task<web::http::http_response> whole) {
            try {
              exchange->on_end(whole.get().status_code(), {});
            } catch (const StaleConnection&) {
              exchange->on_stale();
            } catch (const std::exception& e) {
              exchange->on_end(0, *e.what() != '\0' ? e.what() : "connection failed");
            }
          });
    } catch (const std::exception& e) {
      exchange->on_end(0, e.what());
    }
  }

  void leaving(HttpExchange& exchange) {
    if (!exchange.leaving())
      throw std::runtime_error("request abandoned");  // cpprestsdk drops it before the body is written
    if (!std::exchange(seen_, true)) close_on_exec(port_);
  }

  const int port_;
  const std::string host_header_;  // empty: cpprestsdk's
  http_client client_;
  pplx::cancellation_token_source give_up_;
  bool seen_ = false;  // of one request at a time

  std::mutex mutex_;
  std::shared_ptr<BodyReader> body_;
  bool closed_ = false;
};

class CpprestDialer : public Dialer {
 public:
  explicit CpprestDialer(Target target) : target_(std::move(target)) {
    // cpprestsdk looks for the name in the certificate in the Host header, else in the URL, where an IPv6 address has
    // brackets that no certificate has.
    if (target_.tls && web::uri(target_.url).host() != target_.server_name) host_header_ = target_.server_name;
  }

  std::shared_ptr<HttpConnection> dial() override {
    start_transport();
    return std::make_shared<CpprestConnection>(target_, host_header_);
  }

 private:
  const Target target_;
  std::string host_header_;
};

}  // namespace

std::unique_ptr<Dialer> make_dialer(Target target) { return std::make_unique<CpprestDialer>(std::move(target)); }

}  // namespace conclave::inline v1::internal
