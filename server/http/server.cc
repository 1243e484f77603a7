#include "http/server.h"

#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <boost/asio/posix/stream_descriptor.hpp>
#include <boost/asio/post.hpp>
#include <boost/asio/steady_timer.hpp>
#include <cerrno>
#include <cstring>
#include <limits>

#include "base/check.h"
#include "base/log.h"
#include "base/log_limit.h"
#include "http/http1/http1_connection.h"
#include "http/io/io_thread.h"
#include "http/io/listener.h"

namespace http {
namespace {

namespace asio = boost::asio;

// How long a stop waits for TCP handshakes in flight. Meanwhile a former leader also rejects the last proposals that
// were forwarded to it, so that their senders can repeat them.
constexpr std::chrono::milliseconds kHandshakeGracePeriod{100};

bool is_tcp(int socket) {
  int domain = AF_UNSPEC;
  socklen_t size = sizeof(domain);
  return ::getsockopt(socket, SOL_SOCKET, SO_DOMAIN, &domain, &size) == 0 && domain != AF_UNIX;
}

// A listening socket at work, on the first io thread.
class Acceptor {
 public:
  using Take = std::function<void(int socket, const Bound& by)>;
  Acceptor(asio::io_context& context, Bound bound, Take take)
      : bound_(std::move(bound)), socket_(context, bound_.socket), pause_(context), take_(std::move(take)) {}
  ~Acceptor() {
    if (!bound_.unix_path.empty()) ::unlink(bound_.unix_path.c_str());
  }

  void wait() {
    socket_.async_wait(asio::posix::stream_descriptor::wait_read, [this](const boost::system::error_code& error) {
      if (!error) accept(kAcceptsAtOnce);
    });
  }
  // Closing a listener resets the connections that it has not accepted yet, whose clients may have sent a request.
  // Bound to an interface that does not exist, it refuses new connections but completes those (Linux 5.7 and later).
  void refuse_new() {
    const int nowhere = std::numeric_limits<int>::max();
    if (!bound_.tcp) {
      ::shutdown(socket_.native_handle(), SHUT_RD);
      close();
    } else if (::setsockopt(socket_.native_handle(), SOL_SOCKET, SO_BINDTOIFINDEX, &nowhere, sizeof(nowhere)) != 0) {
      close();
    }
  }
  void close() {
    accept(kListenBacklog);
    boost::system::error_code ignored;
    socket_.close(ignored);
    pause_.cancel();
  }
  const Bound& bound() const { return bound_; }

 private:
  void accept(size_t limit) {
    if (!socket_.is_open()) return;
    for (size_t i = 0; i < limit; ++i) {
      const int socket = ::accept4(socket_.native_handle(), nullptr, nullptr, SOCK_CLOEXEC | SOCK_NONBLOCK);
      if (socket >= 0) {
        take_(socket, bound_);
      } else if (errno == EMFILE || errno == ENFILE || errno == ENOBUFS || errno == ENOMEM) {
        const char* why = std::strerror(errno);
        if (log_limit_.due(std::chrono::steady_clock::now())) {
          log_warn("cannot accept a client connection; retrying", {{"url", bound_.url}, {"error", why}});
        }
        pause_.expires_after(kAcceptPause);
        pause_.async_wait([this](const boost::system::error_code& error) {
          if (!error) wait();
        });
        return;
      } else if (errno == EAGAIN || errno == EWOULDBLOCK) {
        break;
      }  // else that one connection is gone already
    }
    wait();
  }

  const Bound bound_;
  asio::posix::stream_descriptor socket_;
  asio::steady_timer pause_;
  const Take take_;
  LogLimit log_limit_{1, kLogPeriod};
};

}  // namespace

class Server::Impl {
 public:
  Impl(const Router& router, ServerOptions options)
      : ledger_(static_cast<int64_t>(options.limits.connections_max)),
        shared_(router, std::move(options), make_http1_connection) {
    CHECK(shared_.options.io_threads > 0);
    for (size_t i = 0; i < shared_.options.io_threads; ++i) {
      threads_.push_back(std::make_unique<IoThread>(shared_, i));
    }
  }

  Status listen(const std::vector<std::string>& urls, Serves serves) {
    CHECK(!started_, "listen() comes before start()");
    TRY_ASSIGN(std::vector<Bound> all, bind_urls(urls, shared_.options.reuse_port));
    const auto is_secure = [](const Bound& one) { return one.speaks != Speaks::kPlain; };
    if (shared_.tls == nullptr && std::any_of(all.begin(), all.end(), is_secure)) {
      auto tls = shared_.options.tls.cert_file.empty()
                     ? fail(Code::kInvalidArgument, "https needs a certificate and its key")
                     : Tls::load(shared_.options.tls);
      if (!tls) {
        for (const Bound& one : all) unbind(one);
        return fail(std::move(tls.error()));
      }
      shared_.tls = std::move(*tls);
    }
    for (Bound& one : all) {
      acceptors_.push_back(
          std::make_unique<Acceptor>(threads_[0]->context(), std::move(one),
                                     [this, serves](int socket, const Bound& by) { take(socket, by, serves); }));
    }
    return {};
  }

  std::vector<std::string> urls() const {
    std::vector<std::string> urls;
    for (const auto& acceptor : acceptors_) {
      urls.push_back(acceptor->bound().url);
      if (!acceptor->bound().other_url.empty()) urls.push_back(acceptor->bound().other_url);
    }
    return urls;
  }

  void start() {
    CHECK(!started_);
    started_ = true;
    for (const auto& thread : threads_) thread->count_calls();
    counting_.store(true, std::memory_order_release);
    for (const auto& acceptor : acceptors_) acceptor->wait();
    for (const auto& thread : threads_) thread->start();
  }

  void adopt(int socket, std::unique_ptr<TlsSession> tls) {
    IoThread& thread = *threads_[0];
    // Closed with the call, if that never runs.
    auto owner = std::make_shared<asio::posix::stream_descriptor>(thread.context(), socket);
    asio::post(thread.context(), [this, &thread, owner, tls = std::move(tls)]() mutable {
      if (!shared_.accepting.load()) return;
      const int adopted = owner->release();
      const bool tcp = is_tcp(adopted);
      auto peer = admit(adopted, tcp);
      if (peer == nullptr) return;
      const auto connection = shared_.make_connection(thread, adopted, std::move(peer), tcp);
      if (tls != nullptr) connection->adopt_tls(std::move(tls));
      thread.add(connection);
    });
  }

  std::shared_ptr<Tls> tls() const { return shared_.tls; }
  const clients::Ledger& ledger() const { return ledger_; }

  void stop(std::chrono::milliseconds patience, const std::function<void()>& refuse) {
    if (stopped_) return;
    stopped_ = true;
    if (started_) {
      asio::post(threads_[0]->context(), [this] {
        for (const auto& acceptor : acceptors_) acceptor->refuse_new();
        for (const auto& thread : threads_) thread->begin_stop();
      });
      const auto grace = std::min(patience, kHandshakeGracePeriod);
      (void)wait_drained(grace);  // waits it out, because the listeners are open
      asio::post(threads_[0]->context(), [this] {
        for (const auto& acceptor : acceptors_) acceptor->close();
        shared_.accepting.store(false);
        MutexLock lock(shared_.mutex);
        shared_.drained.notify_all();
      });
      if (!wait_drained(patience - grace) && refuse) {
        refuse();
        (void)wait_drained(kRefusalPatience);
      }
    }
    for (const auto& thread : threads_) thread->join();
    acceptors_.clear();
  }

  uint64_t calls(const Router::Endpoint& method, size_t event) const {
    uint64_t sum = 0;
    if (!counting_.load(std::memory_order_acquire)) return sum;
    for (const auto& thread : threads_) sum += thread->calls(method, event);
    if (method.unary != nullptr) sum += method.unary->batched->of(event);
    return sum;
  }

  Counters counters() const {
    return {.connections_accepted = shared_.connections_accepted.load(),
            .connections_refused = static_cast<uint64_t>(ledger_.connections().refusals()),
            .connections_open = shared_.connections_open.load(),
            .streams_open = shared_.streams_open.load(),
            .requests = shared_.requests.load(),
            .requests_refused = shared_.requests_refused.load(),
            .requests_bytes = shared_.requests_bytes.load(),
            .bytes_received = shared_.bytes_received.load(),
            .bytes_sent = shared_.bytes_sent.load()};
  }

 private:
  // False: there still are connections.
  bool wait_drained(std::chrono::milliseconds patience) {
    MutexLock lock(shared_.mutex);
    return shared_.drained.wait_for(
        shared_.mutex, patience, [this] { return shared_.connections_open.load() == 0 && !shared_.accepting.load(); });
  }

  // First io thread. Null: the socket was closed because of the connection limit.
  std::shared_ptr<const Peer> admit(int socket, bool tcp) {
    shared_.connections_accepted.fetch_add(1);
    const std::shared_ptr<Peer> peer = peer_of(socket, tcp);
    peer->meter = ledger_.connect(peer->address);
    if (peer->meter == nullptr) {
      ::close(socket);
      if (refused_log_limit_.due(std::chrono::steady_clock::now())) {
        log_warn(
            "client connection rejected: connection limit reached; check `conclavectl clients` and the open file limit",
            {{"client", peer->address},
             {"connections", ledger_.connections().used()},
             {"connections_max", ledger_.connections().limit()}});
      }
      return nullptr;
    }
    shared_.connections_open.fetch_add(1);
    return peer;
  }

  // First io thread.
  void take(int socket, const Bound& by, Serves serves) {
    auto peer = admit(socket, by.tcp);
    if (peer == nullptr) return;
    IoThread& thread = *threads_[next_++ % threads_.size()];
    if (IoThread::current() == &thread) {
      thread.adopt(socket, std::move(peer), by.tcp, by.speaks, serves);
    } else {
      asio::post(thread.context(), [&thread, socket, peer = std::move(peer), tcp = by.tcp, speaks = by.speaks, serves] {
        thread.adopt(socket, peer, tcp, speaks, serves);
      });
    }
  }

  clients::Ledger ledger_;
  Shared shared_;
  std::vector<std::unique_ptr<IoThread>> threads_;
  std::vector<std::unique_ptr<Acceptor>> acceptors_;
  size_t next_ = 0;
  LogLimit refused_log_limit_{1, kLogPeriod};
  std::atomic<bool> counting_{false};
  bool started_ = false;
  bool stopped_ = false;
};

Server::Server(const Router& router, ServerOptions options)
    : impl_(std::make_unique<Impl>(router, std::move(options))) {}
Server::~Server() { impl_->stop(std::chrono::milliseconds(0), {}); }
Status Server::listen(const std::vector<std::string>& urls, Serves serves) { return impl_->listen(urls, serves); }
std::vector<std::string> Server::urls() const { return impl_->urls(); }
void Server::start() { impl_->start(); }
void Server::adopt(int socket, std::unique_ptr<TlsSession> tls) { impl_->adopt(socket, std::move(tls)); }
std::shared_ptr<Tls> Server::tls() const { return impl_->tls(); }
void Server::stop(std::chrono::milliseconds patience, const std::function<void()>& refuse) {
  impl_->stop(patience, refuse);
}
uint64_t Server::calls(const Router::Endpoint& method, size_t event) const { return impl_->calls(method, event); }
const clients::Ledger& Server::ledger() const { return impl_->ledger(); }
Server::Counters Server::counters() const { return impl_->counters(); }

}  // namespace http
