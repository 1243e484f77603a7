#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/socket.h>

#include <charconv>

#include "base/check.h"
#include "http/http1/http1_connection.h"
#include "http/io/stream.h"
#include "http/json/json_write.h"

namespace http {
namespace {

constexpr size_t kSharedBytesMin = 16 * 1024;  // below this a copy is cheaper than a reference

}  // namespace

class Http1Connection::StreamSink final : public Sink {
 public:
  explicit StreamSink(Http1Connection& connection) : connection_(connection) {}

  bool full() const override { return connection_.output_full(); }
  void send(const Message& response) override {
    std::string& bytes = connection_.io_.scratch();
    bytes.clear();
    json::append_result(bytes, response);
    connection_.send_on_stream(bytes, nullptr);
  }
  void send(const std::shared_ptr<const Encoded>& response) override {
    CHECK(response->codec == Codec::kJson, "encoded for another wire");
    connection_.send_on_stream(response->bytes, &response);
  }

 private:
  Http1Connection& connection_;
};

void Http1Connection::open_stream() {
  io_.shared().streams_open.fetch_add(1);
  phase_ = Phase::kStream;
  deadline_ = IoThread::Clock::time_point::max();
  scanner_.reset();
  progress_.reset();
  stream_in_.clear();
  stream_headed_ = half_closed_ = skip_body_ = framing_lost_ = held_back_ = pull_again_ = false;
  stream_ = std::make_shared<Stream>(io_, *this, 0, Codec::kJson);
  // A watcher that does not read costs what is in Output and this; the kernel would buffer megabytes.
  if (tcp_) {
    const int lowat = kStreamUnsentBytesMax;
    (void)::setsockopt(native_socket(), IPPROTO_TCP, TCP_NOTSENT_LOWAT, &lowat, sizeof(lowat));
  }
  count(kCallStarted);
  auto opened = endpoint_->stream->open({stream_, call_info(), head_.needs_leader});
  repeatable_elsewhere_ = !opened && io_.refuses_clients();
  if (!opened) return end_stream(fail(opened.error()));
  handler_ = std::move(*opened);
  CHECK(handler_ != nullptr, "a stream that was accepted has a handler");
  set_call_deadline();
  if (endpoint_->stream->single_request) {
    count(kCallReceived);
    handler_->on_message(std::move(request_));
    half_close();
  }
  stream_->wake();
}

// What belongs to the body goes to stream_in_; pump() makes messages of it.
void Http1Connection::read_stream(std::string_view& in) {
  if (body_reader_.done() || framing_lost_) return;
  const auto result = body_reader_.read(in, skip_body_ ? nullptr : &stream_in_, io_.limits().body_bytes_max() + 1);
  if (result == BodyReader::Result::kBad) framing_lost_ = true;  // as if the body ended here
  if (!account()) {
    io_.shared().requests_refused.fetch_add(1, std::memory_order_relaxed);
    skip_body_ = true;
    shrink(stream_in_);
    return stream_->finish(fail(Code::kUnavailable, kErrorTooManyRequests));
  }
  stream_->wake();
}

// Messages are handed over one by one, as fast as the handler and the output take them.
void Http1Connection::deliver() {
  held_back_ = false;
  size_t done = 0;
  while (!half_closed_ && !stream_->finishing()) {
    if (output_full() || !handler_->may_receive()) {
      held_back_ = true;
      break;
    }
    const std::string_view text = std::string_view(stream_in_).substr(done);
    const auto found = scanner_.scan(text);
    if (scanner_.end() > io_.limits().body_bytes_max()) {
      skip_body_ = true;
      stream_->finish(fail(too_large(scanner_.end())));
      break;
    }
    if (found == json::Scanner::Found::kMore) {
      done += scanner_.skip_space();
      if (body_reader_.done() || framing_lost_) half_close();  // also in the middle of a message, as etcd does
      break;
    }
    MessagePtr message(endpoint_->stream->request->New());
    if (found == json::Scanner::Found::kNotObject ||
        !json::parse(text.substr(scanner_.begin(), scanner_.size()), *message)) {
      // To etcd's gateway a body that cannot be read has simply ended there.
      skip_body_ = true;
      half_close();
      break;
    }
    if (scanner_.size() > io_.limits().message_bytes_max()) {
      if (const size_t size = message->ByteSizeLong(); size > io_.limits().message_bytes_max()) {
        skip_body_ = true;
        stream_->finish(fail(too_large(size)));
        break;
      }
    }
    done += scanner_.end();
    scanner_.reset();
    count(kCallReceived);
    handler_->on_message(std::move(message));
    StreamSink sink(*this);
    if (!output_full()) stream_->pull(*handler_, sink);
  }
  if (skip_body_ || half_closed_ || stream_->finishing()) done = stream_in_.size();
  if (done > 0) progress_.reset();
  drop_front(stream_in_, done);
}

// After the end of the body, in_ holds pipelined requests, which wait for the end of the stream.
bool Http1Connection::stream_stalled(IoThread::Clock::time_point now) {
  const size_t bytes = stream_in_.size() + in_.size();
  return bytes > 0 && progress_.stalled(io_.shared(), now, bytes, /*paused=*/held_back_ || half_closed_);
}

void Http1Connection::half_close() {
  half_closed_ = true;
  handler_->on_half_close();
}

void Http1Connection::pump(uint64_t) {
  if (phase_ != Phase::kStream || handler_ == nullptr) return;
  deliver();
  StreamSink sink(*this);
  if (!output_full()) stream_->pull(*handler_, sink);
  pull_again_ = output_full();
  if (stream_->may_end(pull_again_)) end_stream(stream_->outcome());
  unsettle();
}

void Http1Connection::stream_head(int status, std::string_view type, std::string_view more) {
  stream_headed_ = true;
  HeadOptions options = head_options();
  options.status = status;
  options.content_type = type;
  std::string headers = std::string(more).append(kStreamHeader);
  if (head_.wants_duplex) headers.append("Connection: ").append(kDuplexOption).append("\r\n");
  options.more = headers;
  options.chunked = http_1_1_;
  if (!http_1_1_) keep_alive_ = false;  // the end of the answer is the end of the connection
  options.keep_alive = keep_alive_;
  io_.responses().head(out_.tail(), options);
}

// One chunk a message: there are clients that parse chunk by chunk.
void Http1Connection::send_on_stream(std::string_view bytes, const std::shared_ptr<const Encoded>* shared) {
  if (!chunk_open_) count(kCallSent);
  if (!stream_headed_) {
    stream_head(200, kJsonType, kCallHeader);
    send_heartbeat();  // shows that this server supports them
  }
  add_chunk(bytes, shared);
}

// An empty line. An HTTP/1.1 client cannot ping, and behind a load balancer its probes may reach another member.
void Http1Connection::send_heartbeat() {
  constexpr std::chrono::seconds kInterval{1};
  if (!head_.wants_heartbeats) return;
  if (!chunk_open_) add_chunk("\n", nullptr);
  deadline_ = IoThread::Clock::now() + kInterval;
  unsettle();
}

void Http1Connection::add_chunk(std::string_view bytes, const std::shared_ptr<const Encoded>* shared) {
  if (bytes.empty()) return;  // would be the end of the body
  const size_t to_follow = shared != nullptr ? (*shared)->bytes_to_follow : 0;
  if (!std::exchange(chunk_open_, to_follow > 0) && http_1_1_) {
    char size[16];
    char* end = std::to_chars(size, size + sizeof(size), bytes.size() + to_follow, 16).ptr;
    out_.tail().append(size, static_cast<size_t>(end - size)).append("\r\n");
  }
  if (shared != nullptr && bytes.size() >= kSharedBytesMin) {
    out_.add(*shared);
  } else {
    out_.tail().append(bytes);
  }
  if (http_1_1_ && !chunk_open_) out_.tail().append("\r\n");
}

// Takes the stream apart; the caller tells the handler, if it must be told.
std::unique_ptr<StreamHandler> Http1Connection::close_stream() {
  if (stream_ == nullptr) return nullptr;
  stream_->detach();
  stream_.reset();
  io_.shared().streams_open.fetch_sub(1);
  std::string().swap(stream_in_);
  held_back_ = pull_again_ = false;
  return std::move(handler_);
}

void Http1Connection::cancel_stream(const char* why) {
  if (handler_) handler_->on_cancel();
  end_stream(fail(Code::kUnavailable, why));
  unsettle();
}

void Http1Connection::end_stream(Status outcome) {
  if (is_overload(outcome)) outcome.error().code = Code::kUnavailable;
  count(handled_as(outcome));
  close_stream();
  if (std::exchange(chunk_open_, false)) {  // only closing the connection can show that the message is incomplete
    keep_alive_ = false;
    return finish_request();
  }
  if (!outcome) {
    if (refer_client(outcome.error())) return finish_request();
    if (!stream_headed_) stream_head(http_status(outcome.error().code), kJsonType, error_headers(outcome.error()));
    send_on_stream(stream_error_line(outcome.error()), nullptr);
  } else if (!stream_headed_) {
    stream_head(200, {}, {});  // nothing was ever sent: etcd does not even name a type
  }
  if (http_1_1_) out_.tail().append("0\r\n\r\n");
  finish_request();
}

}  // namespace http
