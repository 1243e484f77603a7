// A connection is a client of cpprestsdk of its own: the only way to know how long it was idle, and whether a request
// may have left.
//
// cpprestsdk itself would send a request again when a pooled connection turns out closed; request bodies are streams
// that cannot rewind, which makes it report the failure instead.
#include <cpprest/http_client.h>

#include <exception>
#include <mutex>
#include <optional>
#include <string_view>
#include <utility>
#include <vector>

#include "http/cpprestsdk/sockets.h"
#include "http/cpprestsdk/streams.h"
#include "http/cpprestsdk/threads.h"
#include "http/dialer.h"
#include "http/exchange.h"
#include "http/tls.h"
#include "runtime/clock.h"
#include "runtime/thread.h"
#include "runtime/weak_call.h"

namespace conclave::inline v1::internal {

namespace {

using web::http::client::http_client;
using web::http::client::http_client_config;

// cpprestsdk's limit for each single read. Deadlines are ours; this one only must not come first.
constexpr std::chrono::hours kReadTimeout{24};

// cpprestsdk parses the system's CA bundle for each TLS connection before it connects, which can take seconds on a busy
// machine. The handshake then gets as long again, up to a limit, because the process may have been suspended meanwhile.
constexpr std::chrono::milliseconds kSlowSetup{250};
std::atomic<TimePoint> backlog_until{TimePoint{}};

void note_setup(TimePoint began) {
  const TimePoint now = BootClock::now();
  const auto setup = std::min<BootClock::duration>(now - began, kBacklogWaitMax);
  if (setup > kSlowSetup) backlog_until = std::max(backlog_until.load(), now + setup);
}

http_client_config config_of(const Target& target, const std::shared_ptr<ClientSocket>& socket) {
  http_client_config config;
  config.set_timeout(kReadTimeout);
  config.set_max_redirects(0);
  config.set_nativehandle_options(
      [socket, tls = target.tls != nullptr](void* handle) { socket->before_request(handle, tls); });
  if (target.tls) {
    config.set_ssl_context_callback(
        [texts = target.tls(), name = target.server_name](boost::asio::ssl::context& context) {
          set_up(context, *texts);
          require_server_name(context, name);  // cpprestsdk's own check lets a matching CN override the SANs
        });
  }
  return config;
}

// Without brackets: cpprestsdk passes the host to the resolver as it stands, and takes the port from the last colon.
std::string url_of(const Target& target, const std::string& address) {
  return (target.tls ? "https://" : "http://") + address + ':' + std::to_string(target.port);
}

// The second text means an address family that this machine has not configured.
bool is_connect_failure(std::string_view what) {
  return what.starts_with("Failed to connect") || what.starts_with("Error resolving address");
}

// cpprestsdk is given one address at a time, because it does not show the sockets that it opens for further addresses.
class CpprestConnection : public HttpConnection, public std::enable_shared_from_this<CpprestConnection> {
 public:
  explicit CpprestConnection(std::shared_ptr<const Target> target) : target_(std::move(target)) {}

  void carry(std::shared_ptr<HttpExchange> exchange) override {
    if (client_) return start(std::move(exchange));
    try {
      start_transport();
    } catch (const std::exception& e) {
      return exchange->on_end(0, std::string("cannot start cpprestsdk's threads: ") + e.what());
    }
    {
      std::scoped_lock lock(mutex_);
      if (closed_) return;
      resolving_ = std::move(exchange);
    }
    target_->host->resolve(weak_from_this(), weak_call(this, &CpprestConnection::resolved));
  }

  void finish() override {
    std::unique_lock lock(mutex_);
    const auto body = body_;
    lock.unlock();
    if (body) body->finish();
  }

  bool transferring() override { return socket_->transferring(); }

  void close() override {
    std::shared_ptr<HttpExchange> dropped;
    {
      std::scoped_lock lock(mutex_);
      closed_ = true;
      dropped.swap(resolving_);
    }
    if (!socket_->shut_down()) give_up_.cancel();
    finish();  // cpprestsdk may be waiting for the rest of the body
  }

 private:
  void resolved(const Host::Addresses& found) {
    std::unique_lock lock(mutex_);
    const auto exchange = std::exchange(resolving_, nullptr);
    lock.unlock();
    if (!exchange) return;
    if (!found) return exchange->on_end(0, found.error().message);
    untried_.assign(found->rbegin(), found->rend());
    try_next_address(exchange);
  }

  void try_next_address(const std::shared_ptr<HttpExchange>& exchange) {
    const std::string address = untried_.back();
    untried_.pop_back();
    try {
      client_.emplace(url_of(*target_, address), config_of(*target_, socket_));
    } catch (const std::exception& e) {
      return exchange->on_end(0, e.what());
    }
    start(exchange);
  }

  void start(std::shared_ptr<HttpExchange> exchange) {
    const StreamRequest& wanted = exchange->request();
    const auto body = std::make_shared<BodyReader>(wanted.head, wanted.tail);
    {
      std::scoped_lock lock(mutex_);
      if (closed_) return;
      body_ = body;
    }
    if (exchange->tail_ready()) body->finish();
    web::http::http_request request(wanted.get ? web::http::methods::GET : web::http::methods::POST);
    request.set_request_uri(wanted.path);
    // With TLS, cpprestsdk takes the name for SNI and for the certificate check from this header.
    request.headers().add("Host", target_->tls ? target_->server_name : target_->authority);
    for (const auto& [name, value] : exchange->headers()) request.headers().add(name, value);
    // Go's server, which etcd stands on, otherwise drops what it has not read of the body when it begins to answer.
    if (exchange->lasting()) request.headers().add("Connection", "close");
    if (!wanted.get) {
      request.set_body(concurrency::streams::streambuf<std::uint8_t>(body).create_istream(), body->bytes(),
                       "application/json");
    }
    const auto writer = std::make_shared<ReplyWriter>([exchange](std::string_view piece) {
      exchange->on_piece(piece);
      if (!exchange->paused()) return pplx::task_from_result(piece.size());
      const pplx::task_completion_event<std::size_t> resumed;
      exchange->when_resumed([resumed, bytes = piece.size()] { resumed.set(bytes); });
      return pplx::create_task(resumed);
    });
    request.set_response_stream(concurrency::streams::streambuf<std::uint8_t>(writer).create_ostream());
    request.set_progress_handler(
        [socket = socket_, exchange](web::http::message_direction::direction direction, utility::size64_t) {
          if (direction != web::http::message_direction::upload) return;
          socket->on_upload();
          if (!exchange->leaving()) throw AbandonedRequest();
        });
    const TimePoint began = BootClock::now();
    send_request(std::move(request), std::move(exchange));
    note_setup(began);
  }

  void send_request(web::http::http_request request, std::shared_ptr<HttpExchange> exchange) {
    try {
      const SignalsBlocked blocked;  // the first request starts the thread of cpprestsdk's resolver
      client_->request(std::move(request), give_up_.get_token())
          .then([exchange](web::http::http_response response) {
            exchange->on_headers(response.status_code());
            return response.content_ready();
          })
          .then([self = shared_from_this(), exchange](pplx::task<web::http::http_response> whole) {
            try {
              exchange->on_end(whole.get().status_code(), {});
            } catch (const StaleConnection&) {
              exchange->on_stale();
            } catch (const std::exception& e) {
              if (!exchange->sent() && !self->untried_.empty() && is_connect_failure(e.what()))
                return self->try_next_address(exchange);
              // An incomplete request cannot run. cpprestsdk does not read the response that says so.
              if (std::string_view(e.what()) == "Failed to write request body") exchange->on_untaken();
              exchange->on_end(0, *e.what() != '\0' ? e.what() : "connection failed");
            }
          });
    } catch (const std::exception& e) {
      exchange->on_end(0, e.what());
    }
  }

  const std::shared_ptr<const Target> target_;
  const std::shared_ptr<ClientSocket> socket_ = std::make_shared<ClientSocket>();
  pplx::cancellation_token_source give_up_;
  // Used by one request at a time.
  std::vector<std::string> untried_;  // the next one last
  std::optional<http_client> client_;

  std::mutex mutex_;
  std::shared_ptr<BodyReader> body_;
  std::shared_ptr<HttpExchange> resolving_;
  bool closed_ = false;
};

class CpprestDialer : public Dialer {
 public:
  explicit CpprestDialer(Target target) : target_(std::make_shared<const Target>(std::move(target))) {}

  std::shared_ptr<HttpConnection> dial() override { return std::make_shared<CpprestConnection>(target_); }

 private:
  const std::shared_ptr<const Target> target_;
};

}  // namespace

bool transport_backlogged() { return BootClock::now() < backlog_until.load(); }

std::unique_ptr<Dialer> make_dialer(Target target) { return std::make_unique<CpprestDialer>(std::move(target)); }

}  // namespace conclave::inline v1::internal
