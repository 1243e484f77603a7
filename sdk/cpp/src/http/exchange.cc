#include "http/exchange.h"

#include <utility>

#include "codec/codec.h"

namespace conclave::inline v1::internal {

namespace {

constexpr int kHttpRequestTimeout = 408;

thread_local int handlers_running = 0;

struct Handling {
  Handling() { ++handlers_running; }
  ~Handling() { --handlers_running; }
  Handling(const Handling&) = delete;
  Handling& operator=(const Handling&) = delete;
};

}  // namespace

bool on_transport_thread() { return handlers_running > 0; }

void HttpExchange::start(std::shared_ptr<HttpConnection> connection, std::function<void(After)> finished) {
  finished_ = std::move(finished);
  {
    std::scoped_lock lock(connection_mutex_);
    if (over_) return;
    connection_ = connection;
  }
  connection->carry(shared_from_this());
}

void HttpExchange::refuse(HttpReply reply) {
  reply.local = true;
  if (over_.exchange(true)) return;
  const HttpDone done = std::exchange(done_, nullptr);
  done(std::move(reply));
}

bool HttpExchange::cancel() {
  if (over_.exchange(true)) return false;
  Phase waiting = Phase::kWaiting;
  phase_.compare_exchange_strong(waiting, Phase::kAbandoned);
  std::unique_lock lock(connection_mutex_);
  const auto connection = std::exchange(connection_, nullptr);
  lock.unlock();
  if (connection) connection->close();
  resume();
  return true;
}

bool HttpExchange::cancel_unsent() {
  Phase waiting = Phase::kWaiting;
  if (!phase_.compare_exchange_strong(waiting, Phase::kAbandoned)) return false;
  return cancel();
}

bool HttpExchange::transferring() const {
  std::unique_lock lock(connection_mutex_);
  const auto connection = connection_;
  lock.unlock();
  return sent() && connection && connection->transferring();
}

void HttpExchange::finish() {
  tail_ready_ = true;
  std::unique_lock lock(connection_mutex_);
  const auto connection = connection_;
  lock.unlock();
  if (connection) connection->finish();
}

void HttpExchange::send(std::string_view bytes) {
  std::unique_lock lock(connection_mutex_);
  const auto connection = connection_;
  lock.unlock();
  if (connection) connection->send(bytes);
}

void HttpExchange::resume() {
  std::unique_lock lock(connection_mutex_);
  paused_ = false;
  const auto read_on = std::exchange(read_on_, nullptr);
  lock.unlock();
  if (read_on) read_on();
}

void HttpExchange::when_resumed(std::function<void()> read_on) {
  std::unique_lock lock(connection_mutex_);
  if (paused_ && !over_) {
    read_on_ = std::move(read_on);
    return;
  }
  lock.unlock();
  read_on();
}

bool HttpExchange::leaving() {
  Phase waiting = Phase::kWaiting;
  return phase_.compare_exchange_strong(waiting, Phase::kSent) || waiting == Phase::kSent;
}

void HttpExchange::on_untaken() {
  Phase sent = Phase::kSent;
  phase_.compare_exchange_strong(sent, Phase::kWaiting);
}

void HttpExchange::on_stale() {
  on_untaken();  // it was about to leave, and could not
  {
    std::scoped_lock lock(connection_mutex_);
    connection_ = nullptr;
  }
  const auto finished = std::exchange(finished_, nullptr);
  if (finished && !over_) finished(After::kStale);
}

void HttpExchange::on_headers(int status, bool duplex) {
  const Handling handling;
  std::scoped_lock lock(mutex_);
  status_ = status;
  duplex_ = duplex;
  responding_ = true;
  if (!data_ || status != kHttpOk || body_so_far_.empty() || over_) return;
  data_(body_so_far_);
  body_so_far_.clear();
}

void HttpExchange::on_body(std::string body) {
  std::scoped_lock lock(mutex_);
  body_so_far_ = std::move(body);
}

void HttpExchange::on_piece(std::string_view piece) {
  const Handling handling;
  std::scoped_lock lock(mutex_);
  if (over_) return;
  if (data_ && status_ == kHttpOk) {
    data_(piece);
  } else {
    body_so_far_ += piece;
  }
}

void HttpExchange::on_end(int status, std::string failure, bool reusable) {
  const Handling handling;
  {
    std::scoped_lock lock(connection_mutex_);
    connection_ = nullptr;
  }
  After after = reusable ? After::kReusable : After::kClosed;
  if (!reusable && status == kHttpRequestTimeout) after = After::kDismissed;
  if (!failure.empty()) after = After::kFailed;
  if (const auto finished = std::exchange(finished_, nullptr)) finished(over_ ? After::kClosed : after);
  if (over_.exchange(true)) return;
  HttpReply reply{.status = status, .sent = sent(), .failure = std::move(failure)};
  {
    std::scoped_lock lock(mutex_);
    if (status == 0) reply.status = status_;
    reply.body = std::move(body_so_far_);
  }
  const PortRefusal refusal = decode_port_refusal(reply.status, reply.body);
  if (refusal == PortRefusal::kClosing) reply = {.failure = std::string(kClosingNotice)};
  if (refusal == PortRefusal::kTlsRequired)
    reply = {.failure = "the port requires TLS, so use https://", .wrong_scheme = true};
  if (is_missing_tls(reply.failure)) reply.failure += "; the port may not use TLS, so try http://";
  const HttpDone done = std::exchange(done_, nullptr);
  done(std::move(reply));
}

}  // namespace conclave::inline v1::internal
