// A socket whose answers are read by the one thread of all connections. On one that is open, a plain request leaves in
// the thread that makes it.
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <boost/asio/bind_executor.hpp>
#include <boost/asio/buffer.hpp>
#include <boost/asio/ip/tcp.hpp>
#include <boost/asio/post.hpp>
#include <boost/asio/ssl.hpp>
#include <boost/asio/steady_timer.hpp>
#include <boost/asio/write.hpp>
#include <cerrno>
#include <chrono>
#include <exception>
#include <mutex>
#include <optional>
#include <string_view>
#include <utility>
#include <vector>

#include "http/beast/answer.h"
#include "http/beast/io.h"
#include "http/beast/request_text.h"
#include "http/dialer.h"
#include "http/exchange.h"
#include "http/tcp_state.h"
#include "http/tls.h"
#include "runtime/classic_locale.h"
#include "runtime/weak_call.h"

namespace conclave::inline v1::internal {

namespace {

namespace asio = boost::asio;
namespace ssl = boost::asio::ssl;
using Tcp = asio::ip::tcp;
using ErrorCode = boost::system::error_code;

constexpr std::size_t kReadBytes = 16 * 1024;
constexpr std::size_t kBulkReadBytes = 128 * 1024;     // while the data arrives faster than it is read
constexpr std::size_t kLargeAnswerBytes = 256 * 1024;  // to take it apart takes milliseconds
constexpr std::chrono::milliseconds kAddressPatience{500};

// Of the member. As the first that it says it is about the handshake: TLS 1.3 lets a client send before it hears
// whether its certificate is good.
bool is_alert(ErrorCode error) {
  if (error.category() != asio::error::get_ssl_category()) return false;
  const int reason = ERR_GET_REASON(static_cast<unsigned long>(error.value()));
  return reason >= SSL_AD_REASON_OFFSET && reason < SSL_AD_REASON_OFFSET + 256;  // an alert is a byte
}

class Wire : public std::enable_shared_from_this<Wire> {
 public:
  Wire(std::shared_ptr<const Target> route, std::shared_ptr<ssl::context> trust)
      : route_(std::move(route)), trust_(std::move(trust)), io_(io_context()), socket_(io_), patience_(io_) {
    if (trust_) tls_.emplace(socket_, *trust_);
  }

  void carry(std::shared_ptr<HttpExchange> exchange) {
    std::unique_lock lock(mutex_);
    if (open_ && (closed_ || !idle())) {
      lock.unlock();
      close();
      return exchange->on_stale();
    }
    if (closed_) return;  // given up before it began
    exchange_ = exchange;
    tail_sent_ = false;
    if (!open_) return asio::post(io_, [self = shared_from_this()] { self->resolve(); });
    if (tls_) return asio::post(io_, [self = shared_from_this()] { self->begin_next(); });
    if (begin(*exchange)) return;
    closed_ = true;  // and reading, which notices as well, tells nobody
    exchange_ = nullptr;
    lock.unlock();
    close();
    exchange->on_stale();
  }

  void finish() {
    std::scoped_lock lock(mutex_);
    if (open_ && !closed_ && exchange_) send_tail(*exchange_);
  }

  void send_more(std::string_view bytes) {
    std::scoped_lock lock(mutex_);
    if (open_ && !closed_ && exchange_) send(body_piece(exchange_->request(), bytes));
  }

  bool transferring() {
    std::scoped_lock lock(mutex_);
    return open_ && !closed_ && is_transferring(descriptor_);
  }

  bool known_open() {
    std::scoped_lock lock(mutex_);
    return open_ && !closed_ && idle();
  }

  // From any thread. The exchange hears nothing any more.
  void close() {
    const std::shared_ptr<HttpExchange> dropped = shut();
    asio::post(io_, [self = shared_from_this()] { self->close_socket(); });
  }

 private:
  std::shared_ptr<HttpExchange> shut() {
    std::scoped_lock lock(mutex_);
    closed_ = true;
    return std::exchange(exchange_, nullptr);
  }

  // The rest down to send() is called with mutex_ held.

  // An idle connection has nothing to read; one that the member has closed has an end.
  bool idle() const {
    char byte = 0;
    return ::recv(descriptor_, &byte, 1, MSG_PEEK | MSG_DONTWAIT) < 0 && (errno == EAGAIN || errno == EWOULDBLOCK);
  }

  // False: nothing has left, and nothing will.
  bool begin(HttpExchange& exchange) {
    if (!exchange.leaving() || !send(request_text(exchange, route_->authority))) return false;
    if (exchange.tail_ready()) send_tail(exchange);
    return true;
  }

  void send_tail(HttpExchange& exchange) {
    if (!std::exchange(tail_sent_, true)) send(body_piece(exchange.request(), exchange.request().tail));
  }

  bool send(std::string_view bytes) {
    if (!tls_ && !writing_) {
      const ssize_t sent = ::send(descriptor_, bytes.data(), bytes.size(), MSG_DONTWAIT | MSG_NOSIGNAL);
      if (sent < 0 && errno != EAGAIN && errno != EWOULDBLOCK) return false;
      bytes.remove_prefix(static_cast<std::size_t>(std::max<ssize_t>(sent, 0)));
    }
    if (bytes.empty()) return true;
    waiting_ += bytes;
    if (!std::exchange(writing_, true)) asio::post(io_, [self = shared_from_this()] { self->write(); });
    return true;
  }

  // All that follows runs on the thread of the connections.

  template <class Use>
  void with_stream(Use&& use) {
    if (tls_) {
      use(*tls_);
    } else {
      use(socket_);
    }
  }

  void write() {
    {
      std::scoped_lock lock(mutex_);
      sending_ = std::exchange(waiting_, {});
      writing_ = !closed_ && !sending_.empty();
      if (!writing_) return;
    }
    with_stream([this](auto& stream) {
      asio::async_write(stream, asio::buffer(sending_), [self = shared_from_this()](ErrorCode error, std::size_t) {
        if (!error) self->write();  // else reading tells: the member may have answered before it closed
      });
    });
  }

  void close_socket() {
    if (handshaking_) {
      ::shutdown(socket_.native_handle(), SHUT_RDWR);  // fails the handshake, whose end closes the socket
      return;
    }
    ErrorCode ignored;
    patience_.cancel();
    socket_.shutdown(Tcp::socket::shutdown_both, ignored);  // a forked child may hold it, too
    socket_.close(ignored);
  }

  void broke(const std::string& why) {
    const std::shared_ptr<HttpExchange> exchange = shut();
    close_socket();
    if (!exchange) return;
    if (used_ && !exchange->sent()) return exchange->on_stale();
    exchange->on_end(0, why);
  }

  // Nothing may be thrown into the thread of all connections: there may be no memory for an answer.
  template <class Step>
  void guarded(Step&& step) {
    try {
      step();
    } catch (const std::exception& e) {
      broke(e.what());
    }
  }

  void begin_next() {
    std::scoped_lock lock(mutex_);
    if (!closed_ && exchange_) begin(*exchange_);  // if it cannot, it was given up
  }

  void resolve() {
    guarded([&] { route_->host->resolve(weak_from_this(), weak_call(this, &Wire::resolved)); });
  }

  // From any thread.
  void resolved(const Host::Addresses& found) {
    asio::post(io_, [self = shared_from_this(), found] {
      if (!found) return self->broke(found.error().message);
      ErrorCode error;
      for (const std::string& text : *found) {
        const auto address = asio::ip::make_address(text, error);
        if (!error) self->addresses_.emplace_back(address, static_cast<std::uint16_t>(self->route_->port));
      }
      self->connect(error);
    });
  }

  // The next address; all but the last one have to answer soon. asio's own way through them opens sockets that programs
  // started by this one would inherit.
  void connect(ErrorCode before) {
    if (is_closed()) return;
    if (addresses_.empty()) return broke("cannot connect to " + route_->authority + ": " + error_text(before));
    const Tcp::endpoint address = addresses_.front();
    addresses_.erase(addresses_.begin());
    ErrorCode error;
    socket_.close(error);
    const int descriptor = ::socket(address.protocol().family(), SOCK_STREAM | SOCK_CLOEXEC, 0);
    if (descriptor < 0) return connect(ErrorCode(errno, boost::system::system_category()));
    socket_.assign(address.protocol(), descriptor, error);
    if (error) {
      ::close(descriptor);
      return connect(error);
    }
    if (!addresses_.empty()) {
      patience_.expires_after(kAddressPatience);
      patience_.async_wait([self = shared_from_this(), tried = tried_](ErrorCode cancelled) {
        ErrorCode ignored;
        if (!cancelled && self->tried_ == tried) self->socket_.close(ignored);
      });
    }
    socket_.async_connect(address, [self = shared_from_this()](ErrorCode failed) {
      ++self->tried_;
      self->patience_.cancel();
      if (failed || !self->socket_.is_open()) return self->connect(failed);
      self->connected();
    });
  }

  bool is_closed() {
    std::scoped_lock lock(mutex_);
    return closed_;
  }

  void connected() {
    ErrorCode ignored;
    socket_.set_option(Tcp::no_delay(true), ignored);
    socket_.set_option(asio::socket_base::keep_alive(true), ignored);
    if (!tls_) return opened();
    const std::string& name = route_->server_name;
    ErrorCode not_an_address;
    asio::ip::make_address(name, not_an_address);
    if (not_an_address) SSL_set_tlsext_host_name(tls_->native_handle(), name.c_str());
    tls_->set_verify_mode(ssl::verify_peer);
    tls_->set_verify_callback(ssl::host_name_verification(name));
    PacedQueue& queue = next_handshake_queue();
    handshaking_ = true;
    queue.post(weak_call(this, &Wire::handshake, queue.executor()));
  }

  // Runs on a handshake thread, which has the stream to itself until on_handshake().
  void handshake(const asio::io_context::executor_type& thread) {
    const auto done = [self = shared_from_this()](ErrorCode failed) {
      asio::post(self->io_, [self, failed] { self->on_handshake(failed); });
    };
    if (is_closed()) return done(asio::error::operation_aborted);
    tls_->async_handshake(ssl::stream_base::client, asio::bind_executor(thread, done));
  }

  void on_handshake(ErrorCode failed) {
    handshaking_ = false;
    if (is_closed()) return close_socket();
    if (!failed) return opened();
    const std::string problem = tls_ ? certificate_problem(tls_->native_handle(), route_->server_name) : "";
    broke("TLS with " + route_->authority + ": " + error_text(failed) + problem);
  }

  void opened() {
    {
      std::scoped_lock lock(mutex_);
      if (closed_) return;
      open_ = true;
      descriptor_ = socket_.native_handle();
      if (!begin(*exchange_)) exchange_->on_untaken();  // reading reports the failure
    }
    read();
  }

  void read() {
    with_stream([this](auto& stream) {
      stream.async_read_some(asio::buffer(buffer_), [self = shared_from_this()](ErrorCode error, std::size_t bytes) {
        self->guarded([&] { self->on_read(error, bytes); });
      });
    });
  }

  void on_read(ErrorCode error, std::size_t bytes) {
    std::unique_lock lock(mutex_);
    const std::shared_ptr<HttpExchange> exchange = exchange_;
    closed_ = closed_ || !exchange;
    lock.unlock();
    if (!exchange) return broke("");  // closed while it was idle, or talks unasked
    if (error && !answer_ && !used_ && is_alert(error)) {
      exchange->on_untaken();
      return broke("TLS with " + route_->authority + ": " + error_text(error));
    }
    if (error && !answer_) return broke("the member closed the connection: " + error_text(error));
    if (!answer_) answer_.emplace();
    std::string why;
    const auto state =
        error ? answer_->read_eof(*exchange, why) : answer_->read({buffer_.data(), bytes}, *exchange, why);
    if (state == AnswerReader::State::kBroken) return broke(why);
    const bool bulk = state == AnswerReader::State::kMore && bytes >= kReadBytes;
    if (const std::size_t size = bulk ? kBulkReadBytes : kReadBytes; size != buffer_.size())
      buffer_ = std::vector<char>(size);
    if (state == AnswerReader::State::kWhole) return whole(*exchange, !error);
    if (!exchange->paused()) return read();
    exchange->when_resumed([self = shared_from_this()] { asio::post(self->io_, [self] { self->read(); }); });
  }

  // From the moment that the exchange is told, the connection may carry the next one.
  void whole(HttpExchange& exchange, bool open) {
    const int status = answer_->status();
    const bool large = !exchange.lasting() && answer_->body_bytes() > kLargeAnswerBytes;
    const bool reusable = open && answer_->keep_alive() && !exchange.lasting();
    answer_.reset();
    std::unique_lock lock(mutex_);
    if (exchange_.get() != &exchange) return;  // given up
    const auto held = std::exchange(exchange_, nullptr);
    closed_ = !reusable;
    lock.unlock();
    used_ = true;
    if (!reusable) close_socket();
    if (large) {
      asio::post(long_work_context(), [held, status, reusable] { held->on_end(status, {}, reusable); });
    } else {
      held->on_end(status, {}, reusable);
    }
    if (reusable) read();
  }

  const std::shared_ptr<const Target> route_;
  const std::shared_ptr<ssl::context> trust_;  // null: plain HTTP
  asio::io_context& io_;
  Tcp::socket socket_;
  asio::steady_timer patience_;  // with an address
  std::optional<ssl::stream<Tcp::socket&>> tls_;
  std::vector<Tcp::endpoint> addresses_;  // not tried yet
  int tried_ = 0;                         // of them; a timer may come late
  std::vector<char> buffer_ = std::vector<char>(kReadBytes);
  std::string sending_;
  std::optional<AnswerReader> answer_;
  bool handshaking_ = false;
  bool used_ = false;  // it has carried an exchange before the one at hand

  std::mutex mutex_;
  std::shared_ptr<HttpExchange> exchange_;  // null while idle
  int descriptor_ = -1;                     // while it is open and not closed
  bool open_ = false;
  bool closed_ = false;
  bool tail_sent_ = false;
  bool writing_ = false;  // the thread of the connections does: what follows waits
  std::string waiting_;
};

// Closes the wire, which waits for the member and so keeps itself alive.
class BeastConnection : public HttpConnection {
 public:
  explicit BeastConnection(std::shared_ptr<Wire> wire) : wire_(std::move(wire)) {}
  ~BeastConnection() override { wire_->close(); }
  BeastConnection(const BeastConnection&) = delete;
  BeastConnection& operator=(const BeastConnection&) = delete;
  void carry(std::shared_ptr<HttpExchange> exchange) override { wire_->carry(std::move(exchange)); }
  void finish() override { wire_->finish(); }
  void send(std::string_view bytes) override { wire_->send_more(bytes); }
  bool transferring() override { return wire_->transferring(); }
  bool known_open() override { return wire_->known_open(); }
  void close() override { wire_->close(); }

 private:
  const std::shared_ptr<Wire> wire_;
};

// Stands in for a TLS connection while the program exits, when OpenSSL may be cleaned up. Requests time out.
class StoppedConnection : public HttpConnection {
 public:
  void carry(std::shared_ptr<HttpExchange> /*exchange*/) override {}
  void finish() override {}
  void close() override {}
};

class BeastDialer : public Dialer {
 public:
  explicit BeastDialer(Target target) : route_(std::make_shared<const Target>(std::move(target))) {
    io_context();                             // if there can be none, whoever opens the client hears so
    if (route_->tls) next_handshake_queue();  // starts the threads, for the same reason
  }

  std::shared_ptr<HttpConnection> dial() override {
    if (route_->tls && io_context().stopped()) return std::make_shared<StoppedConnection>();
    transport_backlogged();  // starts a measurement
    auto trust = route_->tls ? route_->tls_context->get(route_->tls()) : nullptr;
    return std::make_shared<BeastConnection>(std::make_shared<Wire>(route_, std::move(trust)));
  }

 private:
  const std::shared_ptr<const Target> route_;
};

}  // namespace

std::unique_ptr<Dialer> make_dialer(Target target) { return std::make_unique<BeastDialer>(std::move(target)); }

}  // namespace conclave::inline v1::internal
