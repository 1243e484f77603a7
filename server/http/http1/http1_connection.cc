#include "http/http1/http1_connection.h"

#include <sys/socket.h>

#include "base/check.h"
#include "http/http2/http2_connection.h"
#include "http/io/stream.h"
#include "http/json/json_write.h"

namespace http {
namespace {

using std::chrono::milliseconds;

constexpr std::string_view kHttp2Preface = "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n";
constexpr milliseconds kStopStep{50};
// The SDK matches this text.
constexpr std::string_view kClosingNotice =
    R"({"code":14,"message":"the member is closing the connection and did not process the request"})";

}  // namespace

std::shared_ptr<Connection> make_http1_connection(IoThread& io, int socket, std::shared_ptr<const Peer> peer,
                                                  bool tcp) {
  return std::make_shared<Http1Connection>(io, Connection::Socket(io.context(), socket), std::move(peer), tcp);
}

Http1Connection::~Http1Connection() { CHECK(phase_ == Phase::kClosed); }

void Http1Connection::start() {
  set_deadline(io_.limits().idle_timeout);
  wait_read();
}

// --- Answers from wherever they come

// A handler runs before the end of the input that follows its request has been read, so it asks the socket.
bool Http1Connection::surely_wanted(uint64_t call) const {
  if (!wanted(call) || client_ended_.load(std::memory_order_acquire)) return false;
  return IoThread::current() != &io_ || !client_hung_up();
}

void Http1Connection::answer(uint64_t call, Answer answer) {
  if (IoThread::current() == &io_) {
    if (pending(call)) respond(answer);
    return;
  }
  Letter letter;
  letter.connection = self();
  letter.call = call;
  letter.content = std::move(answer);
  inbox_->put(std::move(letter));
}

void Http1Connection::answer_now(uint64_t call, const Message& response) {
  if (IoThread::current() == &io_) {
    if (!pending(call)) return;
    std::string& body = io_.scratch();
    body.clear();
    json::append(body, response);
    respond_json(body);
    return;
  }
  Letter letter;
  letter.connection = self();
  letter.call = call;
  json::append(letter.content.emplace<std::string>(), response);
  inbox_->put(std::move(letter));
}

void Http1Connection::answer_part(uint64_t call, std::shared_ptr<const Encoded> part, bool last) {
  if (IoThread::current() == &io_) {
    if (pending(call)) respond_part({std::move(part), last});
    return;
  }
  Letter letter;
  letter.connection = self();
  letter.call = call;
  letter.content = Part{std::move(part), last};
  inbox_->put(std::move(letter));
}

void Http1Connection::answer_plain(uint64_t call, PlainResponse response) {
  if (IoThread::current() == &io_) {
    if (pending(call)) respond_plain(response);
    return;
  }
  Letter letter;
  letter.connection = self();
  letter.call = call;
  letter.content = std::make_unique<PlainResponse>(std::move(response));
  inbox_->put(std::move(letter));
}

void Http1Connection::receive(Letter& letter) {
  if (!pending(letter.call)) return;
  if (auto* answer = std::get_if<Answer>(&letter.content)) {
    respond(*answer);
  } else if (auto* encoded = std::get_if<std::string>(&letter.content)) {
    respond_json(*encoded);
  } else if (auto* part = std::get_if<Part>(&letter.content)) {
    respond_part(*part);
  } else if (auto* plain = std::get_if<std::unique_ptr<PlainResponse>>(&letter.content)) {
    respond_plain(**plain);
  }
}

// --- Reading

bool Http1Connection::wants_input() const {
  switch (phase_) {
    case Phase::kHead:
      return !closing_ && !awaits_pass_ && out_.size() < kUnaryOutputBytesMax;
    case Phase::kBody:
      return !closing_;
    case Phase::kCall:
      // Reading ahead is a courtesy that costs memory.
      return in_.size() < kReadAheadBytesMax && (in_.empty() || !io_.shared().crowded());
    case Phase::kStream:
      return !held_back_ && in_.size() < kReadAheadBytesMax;
    case Phase::kLinger:
      return true;
    case Phase::kClosed:
      return false;
  }
  return false;
}

// The client will send no more. A call in flight is still answered, as it may only have closed its sending side; a
// stream is over, and a call that waits, as there is no other sign of a client that is gone.
void Http1Connection::on_eof() {
  client_ended_.store(true, std::memory_order_release);
  switch (phase_) {
    case Phase::kHead:
    case Phase::kBody:
      return closing_ || !out_.empty() ? close_after_output(false) : abort();
    case Phase::kCall:
      if (endpoint_->unary != nullptr && endpoint_->unary->waits) return abort();
      keep_alive_ = false;
      return;
    default:
      return abort();
  }
}

void Http1Connection::on_input(std::string_view data) {
  if (!first_bytes_) return feed(data);
  const std::string all = in_ + std::string(data.substr(0, kHttp2Preface.size()));
  const size_t common = std::min(all.size(), kHttp2Preface.size());
  if (all.compare(0, common, kHttp2Preface, 0, common) == 0) {
    in_.append(data);
    if (common == kHttp2Preface.size()) return serves_ == Serves::kHttp1 ? abort() : become_http2(in_);
    return set_deadline(io_.limits().head_timeout);
  }
  if (serves_ == Serves::kGrpc) return abort();
  first_bytes_ = false;
  feed(data);
}

void Http1Connection::become_http2(std::string_view data) {
  phase_ = Phase::kClosed;
  const auto next = std::make_shared<Http2Connection>(io_, release(), peer_, tcp_);
  release_to(*next);
  io_.replace(*this, next);
  next->begin(data);
  if (stop_timer_ != nullptr) next->begin_stop();
  stop_timer_.reset();
}

void Http1Connection::feed(std::string_view data) {
  if (phase_ == Phase::kLinger) return;
  if (in_.empty()) {
    consume(data);
    if (phase_ != Phase::kClosed) in_.assign(data);
  } else {
    in_.append(data);
    std::string_view rest = in_;
    consume(rest);
    in_.erase(0, in_.size() - rest.size());
  }
  if (in_.empty()) shrink(in_);
  // Of a head not much can wait, but of many heads.
  if (!account() && phase_ == Phase::kHead && parser_ && !closing_) fail_connection(503);
}

// Eats requests until one is being handled or more input is needed. Touches neither in_ nor the socket.
void Http1Connection::consume(std::string_view& in) {
  while (!closing_) {
    switch (phase_) {
      case Phase::kHead:
        if (in.empty()) return;
        input_paused_ = out_.size() >= kUnaryOutputBytesMax;
        if (input_paused_) return;
        // The answers of this pass: when they are large, others come first.
        if (pass_bytes_left_to_make() == 0) return wait_pass();
        read_head(in);
        if (phase_ == Phase::kHead && parser_) return;  // incomplete
        break;
      case Phase::kBody:
        read_body(in);
        if (phase_ == Phase::kBody) return;
        break;
      case Phase::kStream:
        return read_stream(in);
      default:
        return;
    }
  }
}

// --- Writing

void Http1Connection::before_write() {
  if (!in_.empty() && !first_bytes_ && !held_back_ && !closing_ && phase_ != Phase::kCall) feed({});
}

void Http1Connection::after_write() {
  account();
  if (out_.empty() && closing_ && phase_ != Phase::kLinger) {
    if (!linger_ || read_eof_) return abort();
    // Closing with unread input would reset the connection and could destroy the answer on its way.
    phase_ = Phase::kLinger;
    shrink(in_);
    end_sending();
    set_deadline(kLingerTimeout);
  }
  if (input_paused_ && out_.size() < kUnaryOutputBytesMax) {
    input_paused_ = false;
    unsettle();  // for the requests that wait in in_
  }
  if (pull_again_ && !output_full()) {
    pull_again_ = false;
    stream_->wake();
  }
}

// --- Ends

void Http1Connection::finish_request() {
  io_.shared().requests.fetch_add(1, std::memory_order_relaxed);
  const bool body_left = !body_reader_.done();  // it would be taken for the next request
  parser_.reset();
  endpoint_ = nullptr;
  request_.reset();
  shrink(body_);
  wanted_call_.store(0, std::memory_order_release);
  call_bytes_ = 0;
  in_parts_ = false;
  if (call_timer_ != nullptr) call_timer_.reset();
  phase_ = Phase::kHead;
  set_deadline(io_.limits().idle_timeout);
  unsettle();
  quiet_ = false;
  if (!keep_alive_ || body_left) close_after_output(body_left || !in_.empty());
}

void Http1Connection::close_after_output(bool linger) {
  closing_ = true;
  linger_ = linger_ || linger;
  unsettle();
}

void Http1Connection::on_abort() {
  count(kCallHandled + static_cast<size_t>(Code::kCancelled));
  phase_ = Phase::kClosed;
  if (auto handler = close_stream()) handler->on_cancel();
  call_timer_.reset();
  stop_timer_.reset();
  request_.reset();
  wanted_call_.store(0, std::memory_order_release);
}

// Closing an idle connection would leave a request in transit with an unknown outcome. The end is therefore always
// announced: by "Connection: close" in a response, or else by the closing notice.
void Http1Connection::begin_stop() {
  if (stop_timer_ != nullptr || closed()) return;
  stop_timer_ = std::make_unique<boost::asio::steady_timer>(io_.context());
  const bool headers_sent = phase_ == Phase::kStream ? stream_headed_ : in_parts_ || draining_;
  if (!headers_sent) keep_alive_ = false;
  continue_stop();
}

void Http1Connection::continue_stop() {
  if (phase_ == Phase::kStream) cancel_stream(kErrorStopped);
  // A connection pool may never close its side.
  if (phase_ == Phase::kLinger && quiet_ && output_acknowledged()) return abort();
  const bool between_requests = phase_ == Phase::kHead && !closing_ && out_.empty() && !in_handshake();
  if (between_requests && quiet_) {
    if (awaits_handshake()) return abort();
    send_closing_notice();
  }
  quiet_ = quiet_ || between_requests;
  stop_timer_->expires_after(kStopStep);
  stop_timer_->async_wait([weak = std::weak_ptr(self())](const boost::system::error_code& error) {
    if (const auto self = weak.lock(); self && !error && !self->closed()) self->continue_stop();
  });
}

// The response to a request that may be in transit, and that will never run. Status 408 permits the client to repeat
// it, and HTTP libraries expect this status on an idle connection.
void Http1Connection::send_closing_notice() {
  io_.responses().text(out_.tail(), kClosingNotice, {.status = 408, .content_type = kJsonType, .keep_alive = false},
                       /*without_body=*/false);
  first_bytes_ = false;  // an HTTP/2 preface is too late as well
  close_after_output(/*linger=*/true);
}

void Http1Connection::sweep(IoThread::Clock::time_point now) {
  if (now >= write_deadline_ && phase_ != Phase::kStream) return abort();
  if (phase_ == Phase::kStream && head_.needs_leader && io_.leaderless(1)) return cancel_stream(kErrorNoLeader);
  if (phase_ == Phase::kStream && stream_stalled(now)) return cancel_stream(kErrorStalled);
  if (phase_ == Phase::kBody && progress_.stalled(io_.shared(), now, body_seen_, /*paused=*/false)) {
    return fail_connection(408);
  }
  if (now < deadline_) return;
  switch (phase_) {
    case Phase::kHead:
      return parser_ && !closing_ ? fail_connection(408) : abort();
    case Phase::kStream:
      if (out_.empty()) send_heartbeat();
      return;
    case Phase::kLinger:
      return abort();
    default:
      return;
  }
}

// --- Deadlines of calls (Grpc-Timeout)

void Http1Connection::set_call_deadline() {
  if (!call_deadline_) return;
  call_timer_ = std::make_unique<boost::asio::steady_timer>(io_.context(), *call_deadline_);
  call_timer_->async_wait([self = self(), call = call_](const boost::system::error_code& error) {
    if (!error && call == self->call_) self->on_call_deadline();
  });
}

void Http1Connection::on_call_deadline() {
  const auto late = fail(Code::kDeadlineExceeded, "context deadline exceeded");
  if (phase_ == Phase::kCall) {
    respond(late);
  } else if (phase_ == Phase::kStream) {
    if (handler_) handler_->on_cancel();
    end_stream(late);
  }
}

}  // namespace http
