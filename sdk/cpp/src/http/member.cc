// A member's connections: one to each request that is in flight, those that are idle, and for how long they were.
#include <algorithm>
#include <iterator>
#include <mutex>
#include <string_view>
#include <utility>
#include <vector>

#include "http/dialer.h"
#include "http/exchange.h"
#include "http/transport.h"
#include "http/url.h"
#include "runtime/clock.h"

namespace conclave::inline v1::internal {

namespace {

constexpr std::chrono::seconds kIdleForWritesMax{10};
constexpr std::chrono::seconds kIdleMax{25};          // cpprestsdk drops its own after 30 s to 60 s
constexpr std::size_t kIdleConnectionsMax = 256;      // below the number of calling threads, connections are not reused
constexpr std::chrono::seconds kKeepAfterRefusal{1};  // covers the caller's reaction to the failure
constexpr std::chrono::seconds kRefusalWindow{5};     // a member at its limit closes a new stream's connection sooner
constexpr const char* kRequireLeader = "Grpc-Metadata-Hasleader";

Target target_of(const std::string& text, const Credentials& credentials) {
  const EndpointUrl url = parse_endpoint_url(text).value();
  return {.url = text,
          .host = Host::named(url.host),
          .port = url.port,
          .authority = url.authority(),
          .server_name = credentials.server_name.empty() ? url.host : credentials.server_name,
          .tls = credentials.tls,
          .tls_context = credentials.tls_context};
}

class HttpMember : public Member, public std::enable_shared_from_this<HttpMember> {
 public:
  HttpMember(std::shared_ptr<Host> host, std::unique_ptr<Dialer> dialer, Credentials credentials)
      : credentials_(std::move(credentials)), host_(std::move(host)), dialer_(std::move(dialer)) {}

  std::shared_ptr<Exchange> post(const Method& method, std::string body, bool fresh, HttpDone done) override {
    auto exchange = std::make_shared<HttpExchange>(StreamRequest{.path = method.path, .head = std::move(body)}, nullptr,
                                                   std::move(done));
    if (method.needs_leader) exchange->set_header(kRequireLeader, "true");  // it refuses at once
    const auto send = [self = shared_from_this(), exchange, fresh] { self->run(exchange, fresh); };
    method.needs_login ? admit(exchange, false, send) : send();
    return exchange;
  }

  std::shared_ptr<Exchange> get(const std::string& path, HttpDone done) override {
    auto exchange = std::make_shared<HttpExchange>(StreamRequest{.path = path, .get = true}, nullptr, std::move(done));
    run(exchange, true);
    return exchange;
  }

  std::shared_ptr<Stream> stream(StreamRequest request, StreamData data, HttpDone done) override {
    auto exchange = std::make_shared<HttpExchange>(std::move(request), std::move(data), std::move(done));
    if (exchange->request().needs_leader) exchange->set_header(kRequireLeader, "true");
    if (exchange->request().heartbeats) exchange->set_header("Conclave-Heartbeats", "true");
    admit(exchange, true, [self = shared_from_this(), exchange] {
      const TimePoint old_at = BootClock::now() + kRefusalWindow;
      exchange->start(self->dialer_->dial(), [self, exchange = exchange.get(), old_at](HttpExchange::After after) {
        self->note_end(after, /*established=*/BootClock::now() >= old_at);
        const bool broke = after != HttpExchange::After::kReusable && exchange->sent() && !exchange->over();
        if (broke && self->credentials_.authorization) self->credentials_.authorization->stream_broke();
      });
    });
    return exchange;
  }

  void forget_idle() override {
    std::vector<Idle> dropped;
    std::unique_lock lock(mutex_);
    if (BootClock::now() >= keep_idle_until_) return dropped.swap(idle_);
    lock.unlock();
    forget_closed();
  }

  std::string dns_problem() const override { return host_->problem(); }

 private:
  // Runs `go` once the headers are known.
  void admit(const std::shared_ptr<HttpExchange>& exchange, bool lasting, std::function<void()> go) const {
    if (!credentials_.authorization) return go();
    credentials_.authorization->get(lasting, [exchange, go = std::move(go)](Authorization::Answer answer) {
      if (answer.refusal) return exchange->refuse(std::move(*answer.refusal));
      if (exchange->over()) return;  // given up meanwhile
      if (!answer.token.empty()) exchange->set_header("Authorization", answer.token);
      go();
    });
  }

  void run(const std::shared_ptr<HttpExchange>& exchange, bool fresh) {
    std::shared_ptr<HttpConnection> connection = acquire(fresh);
    const bool pooled = connection != nullptr;
    if (!pooled) connection = dialer_->dial();
    exchange->start(connection, [self = shared_from_this(), connection, exchange = exchange.get(), fresh,
                                 pooled](HttpExchange::After after) {
      if (after == HttpExchange::After::kReusable) return self->release(connection);
      if (after != HttpExchange::After::kStale) return self->note_end(after, pooled);
      self->forget_closed();
      self->run(exchange->shared_from_this(), fresh);
    });
  }

  // Only the unannounced failure of an established connection suggests that the pooled ones are dead too.
  void note_end(HttpExchange::After after, bool established) {
    const bool failed = after == HttpExchange::After::kFailed;
    if (!failed && after != HttpExchange::After::kDismissed) return;
    std::scoped_lock lock(mutex_);
    keep_idle_until_ = failed && established ? TimePoint{} : BootClock::now() + kKeepAfterRefusal;
  }

  // A member that stops closes all connections. One that needs room keeps those that renew leases.
  void forget_closed() {
    std::vector<Idle> all;  // the dropped ones are closed after the mutex is free
    std::scoped_lock lock(mutex_);
    all.swap(idle_);
    std::ranges::copy_if(all, std::back_inserter(idle_), [](const Idle& one) { return one.connection->known_open(); });
  }

  struct Idle {
    std::shared_ptr<HttpConnection> connection;
    TimePoint since;
  };

  // Returns null if the pool has no usable connection.
  std::shared_ptr<HttpConnection> acquire(bool fresh) {
    std::vector<Idle> dropped;  // closed after the mutex is free
    const auto oldest = BootClock::now() - (fresh ? kIdleForWritesMax : kIdleMax);
    std::scoped_lock lock(mutex_);
    if (!idle_.empty() && idle_.back().since >= oldest) {
      auto connection = std::move(idle_.back().connection);
      idle_.pop_back();
      return connection;
    }
    dropped.swap(idle_);  // the newest is too old, so all are
    return nullptr;
  }

  void release(std::shared_ptr<HttpConnection> connection) {
    std::vector<Idle> dropped;  // closed after the mutex is free
    const auto now = BootClock::now();
    std::scoped_lock lock(mutex_);
    const auto young =
        std::find_if(idle_.begin(), idle_.end(), [&](const Idle& one) { return one.since >= now - kIdleMax; });
    dropped.assign(std::move_iterator(idle_.begin()), std::move_iterator(young));
    idle_.erase(idle_.begin(), young);
    if (idle_.size() < kIdleConnectionsMax) idle_.push_back({std::move(connection), now});
  }

  const Credentials credentials_;
  const std::shared_ptr<Host> host_;
  const std::unique_ptr<Dialer> dialer_;
  std::mutex mutex_;
  std::vector<Idle> idle_;  // the newest last
  TimePoint keep_idle_until_{};
};

class SystemTransport final : public Transport {
 public:
  std::shared_ptr<Member> member(const std::string& url, Credentials credentials) override {
    return make_member(url, std::move(credentials), make_dialer);
  }
  bool backlogged() override { return transport_backlogged(); }
};

}  // namespace

std::shared_ptr<Member> make_member(const std::string& url, Credentials credentials,
                                    const std::function<std::unique_ptr<Dialer>(Target)>& make) {
  const Target target = target_of(url, credentials);
  return std::make_shared<HttpMember>(target.host, make(target), std::move(credentials));
}

std::shared_ptr<Transport> system_transport() { return std::make_shared<SystemTransport>(); }

bool valid_endpoint(const std::string& url) { return parse_endpoint_url(url).has_value(); }

}  // namespace conclave::inline v1::internal
