#include "http/http2/grpc_call.h"

#include "base/check.h"
#include "http/http2/http2_headers.h"
#include "http/io/stream.h"
#include "http/json/json_write.h"
#include "http/wire/grpc_wire.h"

namespace http {

class GrpcCall::CallSink final : public Sink {
 public:
  explicit CallSink(GrpcCall& call) : call_(call) {}
  bool full() const override { return call_.output_full(); }
  void send(const Message& response) override { call_.send(call_.encode(response)); }
  void send(const std::shared_ptr<const Encoded>& response) override {
    CHECK(response->codec == call_.codec(), "encoded for another wire");
    call_.send(response);
  }

 private:
  GrpcCall& call_;
};

GrpcCall::GrpcCall(Http2Connection& connection, int32_t id)
    : connection_(&connection), owner_(connection.self()), io_(&connection.io()), id_(id) {}

GrpcCall::~GrpcCall() { CHECK(handler_ == nullptr); }

// --- Answers from wherever they come

template <class Content>
void GrpcCall::dispatch(Content content) {
  Letter letter;
  letter.content = std::move(content);
  if (IoThread::current() == io_) return take(letter);
  letter.connection = owner_;
  letter.call = static_cast<uint64_t>(id_);
  owner_->post(std::move(letter));
}

void GrpcCall::answer(uint64_t, Answer answer) { dispatch(std::move(answer)); }

void GrpcCall::answer_now(uint64_t, const Message& response) { dispatch(encode(response)); }

void GrpcCall::answer_plain(uint64_t, PlainResponse response) {
  dispatch(std::make_unique<PlainResponse>(std::move(response)));
}

std::string GrpcCall::encode(const Message& response) const {
  std::string bytes;
  if (!json_) {
    grpc::append(bytes, response);
  } else if (is_stream()) {
    json::append_result(bytes, response);
  } else {
    json::append(bytes, response);
  }
  return bytes;
}

void GrpcCall::answer_part(uint64_t, std::shared_ptr<const Encoded> part, bool last) {
  dispatch(Part{std::move(part), last});
}

void GrpcCall::take(Letter& letter) {
  if (over()) return;
  if (auto* answer = std::get_if<Answer>(&letter.content)) {
    if (!*answer) return end(fail(answer->error()));
    CHECK(**answer != nullptr, "a good answer has a message");
    send(encode(***answer));
    end({});
  } else if (auto* encoded = std::get_if<std::string>(&letter.content)) {
    send(std::move(*encoded));
    end({});
  } else if (auto* part = std::get_if<Part>(&letter.content)) {
    CHECK(part->encoded->codec == codec(), "encoded for another wire");
    send(std::move(part->encoded));
    if (part->last) end({});
  } else if (auto* plain = std::get_if<std::unique_ptr<PlainResponse>>(&letter.content)) {
    respond_plain(std::move(**plain));
  }
}

// --- The head of the request

void GrpcCall::on_headers() {
  io_->shared().requests.fetch_add(1, std::memory_order_relaxed);
  if (!headers_.is_grpc && headers_.grpc_method == nullptr && connection_->serves_gateway()) return route();
  if (is_from_refused_origin(io_->shared().options, headers_.route)) return refuse(403);
  if (headers_.route.method != "POST") return refuse(405);
  if (!headers_.is_grpc) return refuse(415);
  if (headers_.timeout) {
    const auto timeout = grpc::parse_timeout(*headers_.timeout);
    if (!timeout) return end(fail(Code::kInternal, "malformed grpc-timeout: " + *headers_.timeout));
    deadline_ = IoThread::Clock::now() + *timeout;
  }
  endpoint_ = headers_.grpc_method;
  if (endpoint_ == nullptr)
    return end(fail(Code::kUnimplemented, unknown_method(io_->shared().router, headers_.route.target)));
  count(kCallStarted);
  if (!headers_.unsupported_encoding.empty()) {
    return end(fail(Code::kUnimplemented,
                    "grpc: Decompressor is not installed for grpc-encoding \"" + headers_.unsupported_encoding + "\""));
  }
  start();
}

void GrpcCall::route() {
  json_ = std::make_unique<JsonExchange>(*connection_, *this, headers_.route, headers_.content_length);
  Route route = json_->route();
  if (route.response) {
    // Unlike a call, this response does not wait for room in the output, and it may quote a long target or host.
    if (route.response->body.size() > kRequestBytesFree && connection_->unary_output_full()) {
      return end(fail(Code::kResourceExhausted, kErrorTooManyRequests));
    }
    return respond_plain(std::move(*route.response));
  }
  endpoint_ = route.endpoint;
  if (endpoint_->plain != nullptr) return;
  count(kCallStarted);
  if (headers_.timeout && !headers_.timeout->empty()) {
    const auto timeout = grpc::parse_timeout(*headers_.timeout);
    if (!timeout) return end(fail(Code::kInvalidArgument, "invalid grpc-timeout: " + *headers_.timeout));
    deadline_ = IoThread::Clock::now() + *timeout;
  }
  start();
}

void GrpcCall::start() {
  if (headers_.needs_leader && !io_->has_leader()) return end(fail(Code::kUnavailable, kErrorNoLeader));
  set_deadline();
  if (over()) return;
  if (!is_stream()) return wanted_.store(true, std::memory_order_release);
  if (!json_ || !endpoint_->stream->single_request) open_stream();
}

void GrpcCall::refuse(int status) {
  const std::string text = std::to_string(status);
  const nghttp2_nv headers[] = {header(":status", text), header("content-length", "0")};
  headed_ = true;
  outcome_ = Status();
  connection_->submit_head(*this, headers, std::size(headers), /*last=*/true);
}

// --- Its messages

// What is kept of this request has changed; false: it is too much together with all others.
bool GrpcCall::keep(size_t bytes_of_request) {
  const size_t now = in_.size() + bytes_of_request;
  connection_->keep(kept_, now);
  kept_ = now;
  if (!connection_->crowded()) return true;
  io_->shared().requests_refused.fetch_add(1, std::memory_order_relaxed);
  end(fail(Code::kResourceExhausted, kErrorTooManyRequests));
  return false;
}

void GrpcCall::on_data(std::string_view data) {
  if (over() || endpoint_ == nullptr || ended_) return connection_->consume(id_, data.size());
  if (json_ && json_->collects_body()) return collect_body(data);
  if (is_stream()) {
    in_.append(data);
    unconsumed_ += data.size();
    if (keep(0)) stream_->wake();
    return;
  }
  connection_->consume(id_, data.size());
  if (running_ || data.empty()) return;  // what comes after the message cannot undo what it has done
  if (request_ != nullptr) return end(fail(Code::kInternal, "a unary call must have exactly one request message"));
  in_.append(data);
  if (keep(0)) read_unary();
}

void GrpcCall::on_end() {
  ended_ = true;
  if (json_) json_->on_end();
  if (over()) return;
  if (json_ && json_->collects_body()) return complete_body();
  if (is_stream()) return stream_->wake();
  if (request_ == nullptr && !running_ && wanted(0))
    end(fail(Code::kInternal, "the request message is missing or incomplete"));
}

void GrpcCall::collect_body(std::string_view data) {
  json_->on_data(data.size());
  connection_->consume(id_, data.size());
  if (endpoint_->plain != nullptr) return;
  in_.append(data);
  if (in_.size() > io_->limits().body_bytes_max()) return end(fail(connection_->too_large(in_.size())));
  (void)keep(0);
}

void GrpcCall::complete_body() {
  if (endpoint_->plain != nullptr) return connection_->call_ready(shared_from_this());
  auto message = json_->parse_body(std::exchange(in_, {}), prototype());
  if (!message) return end(fail(message.error()));
  request_ = std::move(*message);
  count(kCallReceived);
  if (!is_stream()) return connection_->call_ready(shared_from_this());
  open_stream();
  if (!over()) handler_->on_message(std::move(request_));
}

// The first message of in_, if it is all there; `end` is where the next one begins.
Result<MessagePtr> GrpcCall::next_message(size_t& end) {
  if (json_) return json_->next_message(in_, prototype(), end, ended_);
  const std::string_view in = std::string_view(in_).substr(end);
  if (in.size() < grpc::kPrefixBytes) return MessagePtr();
  TRY_ASSIGN(const grpc::Prefix prefix, grpc::read_prefix(in));
  const size_t limit = io_->limits().message_bytes_max();
  if (prefix.length > limit) return fail(connection_->too_large(prefix.length));
  if (in.size() - grpc::kPrefixBytes < prefix.length) {
    if (in_.capacity() < prefix.length) in_.reserve(end + grpc::kPrefixBytes + prefix.length);
    return MessagePtr();
  }
  std::string_view bytes = in.substr(grpc::kPrefixBytes, prefix.length);
  std::string unpacked;
  if (prefix.compressed) {
    if (!headers_.gzip) return fail(Code::kInternal, "grpc: compressed flag set with identity or empty encoding");
    TRY_ASSIGN(unpacked, grpc::gunzip(bytes, limit));
    bytes = unpacked;
  }
  MessagePtr message(prototype().New());
  if (!message->ParseFromArray(bytes.data(), static_cast<int>(bytes.size()))) {
    return fail(Code::kInternal, "grpc: error unmarshalling request: not a message of this method");
  }
  end += grpc::kPrefixBytes + prefix.length;
  return message;
}

void GrpcCall::read_unary() {
  size_t taken = 0;
  auto message = next_message(taken);
  if (!message) return end(fail(message.error()));
  if (*message == nullptr) return;
  count(kCallReceived);
  request_ = std::move(*message);
  if (taken < in_.size()) return end(fail(Code::kInternal, "a unary call must have exactly one request message"));
  std::string().swap(in_);
  if (keep(taken)) connection_->call_ready(shared_from_this());
}

CallInfo GrpcCall::call_info() {
  std::shared_ptr<const Peer> peer = connection_->peer();
  if (is_from_unlisted_origin(io_->shared().options, headers_.route))
    peer = std::make_shared<const Peer>(Peer{.address = peer->address, .meter = peer->meter});
  return {std::move(headers_.token), std::move(peer), io_->index(), deadline_};
}

void GrpcCall::run() {
  if (over()) return;
  running_ = true;
  if (endpoint_->plain != nullptr) {
    return endpoint_->plain->handler({headers_.route.method, endpoint_->plain->path, json_->take_query()},
                                     PlainReply(shared_from_this(), 0));
  }
  endpoint_->unary->handler(UnaryCall{std::move(request_), call_info(), Reply(shared_from_this(), 0, deadline_)});
}

// --- Streams

void GrpcCall::open_stream() {
  if (json_) json_->begin_stream();
  io_->shared().streams_open.fetch_add(1);
  stream_ = std::make_shared<Stream>(*io_, *connection_, static_cast<uint64_t>(id_), codec());
  connection_->begin_streams();
  auto opened = endpoint_->stream->open({stream_, call_info(), headers_.needs_leader});
  repeatable_elsewhere_ = !opened && io_->refuses_clients();
  if (!opened) return end(fail(opened.error()));
  handler_ = std::move(*opened);
  CHECK(handler_ != nullptr, "a stream that was accepted has a handler");
  stream_->wake();
}

// Messages are handed over one by one, as fast as the handler and the output take them; the window of the stream opens
// as they are taken.
void GrpcCall::deliver() {
  size_t taken = 0;
  held_back_ = false;
  while (!half_closed_ && !stream_->finishing()) {
    held_back_ = output_full() || !handler_->may_receive();
    if (held_back_) break;
    auto message = next_message(taken);
    if (!message) {
      stream_->finish(fail(message.error()));
      break;
    }
    if (*message == nullptr) {
      if (!ended_) break;
      half_closed_ = true;  // also in the middle of a message: there will be no more of it
      handler_->on_half_close();
      break;
    }
    count(kCallReceived);
    handler_->on_message(std::move(*message));
    CallSink sink(*this);
    if (!output_full()) stream_->pull(*handler_, sink);
  }
  if (half_closed_ || stream_->finishing()) taken = in_.size();
  if (taken > 0) progress_.reset();
  drop_front(in_, taken);
  if (!held_back_ || unconsumed_ > in_.size()) {
    const size_t open = held_back_ ? unconsumed_ - in_.size() : unconsumed_;
    unconsumed_ -= open;
    connection_->consume(id_, open);
  }
  (void)keep(0);
}

void GrpcCall::pump() {
  if (over() || handler_ == nullptr) return;
  deliver();
  if (over()) return;
  CallSink sink(*this);
  if (!output_full()) stream_->pull(*handler_, sink);
  pull_again_ = output_full();
  if (stream_->may_end(pull_again_)) end(stream_->outcome());
}

std::unique_ptr<StreamHandler> GrpcCall::close_stream() {
  if (stream_ == nullptr) return nullptr;
  stream_->detach();
  stream_.reset();
  io_->shared().streams_open.fetch_sub(1);
  return std::move(handler_);
}

// --- Answers

void GrpcCall::send(std::string bytes) { add_body({std::move(bytes), nullptr}); }
void GrpcCall::send(std::shared_ptr<const Encoded> encoded) { add_body({{}, std::move(encoded)}); }

void GrpcCall::respond_plain(PlainResponse response) {
  queue_body({json_->respond(std::move(response)), nullptr});
  end({});
}

void GrpcCall::queue_body(Piece piece) {
  const size_t bytes = piece.view().size();
  if (bytes == 0) return;
  if (!is_stream()) connection_->queued(0, bytes);
  body_bytes_ += bytes;
  body_.push_back(std::move(piece));
}

void GrpcCall::add_body(Piece piece) {
  if (!json_ && piece.view().empty()) oversized_ = true;
  if (oversized_) {
    if (stream_ != nullptr) stream_->finish({});  // end() sets the error
    return;
  }
  // A message may have several parts.
  within_message_ = piece.shared && piece.shared->bytes_to_follow > 0;
  if (is_stream() ? !within_message_ : !headed_) count(kCallSent);
  queue_body(std::move(piece));
  if (headed_) return connection_->resume(*this);
  headed_ = true;
  if (json_) return json_->begin_messages();
  const nghttp2_nv headers[] = {static_header(":status", "200"), static_header("content-type", kGrpcType)};
  connection_->submit_head(*this, headers, std::size(headers), /*last=*/false);
}

// After what is queued. Without anything queued or sent it is all in one frame.
void GrpcCall::end(Status outcome) {
  if (oversized_) outcome = fail(grpc_message_too_large());
  if (is_stream() && is_overload(outcome)) outcome.error().code = delay_refusal();
  outcome_ = std::move(outcome);
  count(handled_as(*outcome_));
  wanted_.store(false, std::memory_order_release);
  timer_.reset();
  request_.reset();
  std::string().swap(in_);
  connection_->keep(kept_, 0);
  kept_ = 0;
  connection_->consume(id_, std::exchange(unconsumed_, 0));
  close_stream();
  if (delayed_ == nullptr) send_outcome();
}

// JSON clients back off by themselves, and so does etcd's keepalive loop, whose leases a delay could cost.
Code GrpcCall::delay_refusal() {
  const auto& meter = connection_->peer()->meter;
  if (json_ || meter == nullptr || clients::stream_kind(endpoint_->stream->name) == clients::kKeepaliveStream)
    return Code::kUnavailable;
  delayed_ = clients::DelayedRefusal::start(meter, IoThread::Clock::now().time_since_epoch());
  return delayed_ != nullptr ? Code::kUnavailable : Code::kResourceExhausted;  // ends retries that cannot be paced
}

void GrpcCall::send_outcome() {
  delayed_.reset();
  if (repeatable_elsewhere_ && !*outcome_ && outcome_->error().code == Code::kUnavailable) {
    connection_->go_away();  // first, so that the client's next attempt does not choose this connection
    if (headers_.needs_transport_error && !headed_) return connection_->refuse_stream(id_);
  }
  if (json_) queue_body({json_->finish(*outcome_, within_message_), nullptr});
  if (json_ || headed_) return connection_->resume(*this);
  headed_ = true;
  if (*outcome_) {
    const nghttp2_nv headers[] = {static_header(":status", "200"), static_header("content-type", kGrpcType)};
    return connection_->submit_head(*this, headers, std::size(headers), /*last=*/false);
  }
  const Trailers trailers(*outcome_);
  const nghttp2_nv headers[] = {header(":status", "200"), header("content-type", kGrpcType), trailers.status(),
                                trailers.message()};
  connection_->submit_head(*this, headers, trailers.has_message() ? 4 : 3, /*last=*/true);
}

void GrpcCall::submit_trailers(nghttp2_session* session) {
  if (*outcome_) {
    const nghttp2_nv ok = static_header("grpc-status", "0");
    (void)nghttp2_submit_trailer(session, id_, &ok, 1);
    return;
  }
  const Trailers trailers(*outcome_);
  const nghttp2_nv headers[] = {trailers.status(), trailers.message()};
  (void)nghttp2_submit_trailer(session, id_, headers, trailers.has_message() ? 2 : 1);
}

void GrpcCall::take_body(std::string& to, size_t bytes) {
  CHECK(bytes <= body_bytes_);
  body_bytes_ -= bytes;
  if (!is_stream() && connection_ != nullptr) connection_->queued(bytes, 0);
  while (bytes > 0) {
    Piece& piece = body_[body_first_];
    const std::string_view text = piece.view().substr(body_offset_, bytes);
    to.append(text);
    bytes -= text.size();
    body_offset_ += text.size();
    if (body_offset_ < piece.view().size()) break;
    piece = Piece();
    body_offset_ = 0;
    if (++body_first_ == body_.size()) {
      body_.clear();
      body_first_ = 0;
    }
  }
  if (pull_again_ && !output_full() && stream_ != nullptr) {
    pull_again_ = false;
    stream_->wake();
  }
}

// --- Ends

void GrpcCall::set_deadline() {
  if (!deadline_) return;
  if (*deadline_ <= IoThread::Clock::now()) return on_deadline();
  timer_ = std::make_unique<boost::asio::steady_timer>(io_->context(), *deadline_);
  timer_->async_wait([self = shared_from_this()](const boost::system::error_code& error) {
    if (!error) self->on_deadline();
  });
}

void GrpcCall::on_deadline() {
  if (over()) return;
  if (handler_) handler_->on_cancel();
  end(fail(Code::kDeadlineExceeded, "context deadline exceeded"));
}

void GrpcCall::sweep(IoThread::Clock::time_point now, bool paused) {
  if (delayed_ != nullptr && now.time_since_epoch() >= delayed_->due()) return send_outcome();
  if (json_ && !paused) json_->limit_draining(now);
  const bool whole_body = json_ && json_->collects_body();
  if (over() || (whole_body ? ended_ : in_.empty())) return;
  const uint64_t bytes = whole_body ? json_->received() : in_.size();
  if (!progress_.stalled(io_->shared(), now, bytes, paused || held_back_)) return;
  if (whole_body) json_->on_stall();
  if (handler_) handler_->on_cancel();
  end(fail(Code::kUnavailable, kErrorStalled));
}

void GrpcCall::cancel_stream(const char* why) {
  if (delayed_ != nullptr) return send_outcome();
  if (over() || !is_stream()) return;
  if (handler_) handler_->on_cancel();
  end(fail(Code::kUnavailable, why));
}

void GrpcCall::on_closed() {
  if (connection_ == nullptr) return;
  if (!outcome_) count(kCallHandled + static_cast<size_t>(Code::kCancelled));
  wanted_.store(false, std::memory_order_release);
  timer_.reset();
  delayed_.reset();
  request_.reset();
  if (!is_stream()) connection_->queued(body_bytes_, 0);
  connection_->keep(kept_, 0);
  const auto handler = close_stream();
  connection_ = nullptr;
  body_.clear();
  body_bytes_ = 0;
  if (handler != nullptr) handler->on_cancel();
}

}  // namespace http
