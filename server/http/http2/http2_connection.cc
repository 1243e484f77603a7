#include "http/http2/http2_connection.h"

#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/socket.h>

#include <algorithm>
#include <utility>

#include "base/check.h"
#include "http/http2/grpc_call.h"

namespace http {
namespace {

// Distinguishes the acknowledgement from that of the ping in go_away(), whose payload is zeros.
constexpr uint8_t kKeepalivePayload[8] = {1};

std::string_view view(const uint8_t* bytes, size_t size) { return {reinterpret_cast<const char*>(bytes), size}; }

const nghttp2_option* options() {
  static const nghttp2_option* made = [] {
    nghttp2_option* option = nullptr;
    CHECK(nghttp2_option_new(&option) == 0);
    nghttp2_option_set_no_auto_window_update(option, 1);  // windows open as messages are taken
    nghttp2_option_set_no_http_messaging(option, 1);      // it refuses the `:authority: http://a:2379` of etcdctl 3.4
    nghttp2_option_set_no_closed_streams(option, 1);      // it keeps as many as may be open, for priorities
    // Disabled in favour of on_reset(). nghttp2's limiter counts answered streams too, and keeps accepting streams
    // between queueing its GOAWAY and sending it. Every other GOAWAY from nghttp2 stops new streams immediately.
    nghttp2_option_set_stream_reset_rate_limit(option, UINT64_MAX, UINT64_MAX);
    return option;
  }();
  return made;
}

}  // namespace

nghttp2_session_callbacks* Http2Connection::callbacks() {
  static nghttp2_session_callbacks* made = [] {
    nghttp2_session_callbacks* all = nullptr;
    CHECK(nghttp2_session_callbacks_new(&all) == 0);
    nghttp2_session_callbacks_set_on_begin_headers_callback(
        all, [](nghttp2_session*, const nghttp2_frame* frame, void* user) {
          if (frame->headers.cat != NGHTTP2_HCAT_REQUEST) return 0;
          return of(user).on_begin(frame->hd.stream_id);
        });
    nghttp2_session_callbacks_set_on_header_callback(
        all, [](nghttp2_session*, const nghttp2_frame* frame, const uint8_t* name, size_t name_size,
                const uint8_t* value, size_t value_size, uint8_t, void* user) {
          if (frame->headers.cat != NGHTTP2_HCAT_REQUEST) return 0;  // trailers must not change a routed request
          return of(user).on_header(frame->hd.stream_id, view(name, name_size), view(value, value_size));
        });
    nghttp2_session_callbacks_set_on_frame_recv_callback(all,
                                                         [](nghttp2_session*, const nghttp2_frame* frame, void* user) {
                                                           of(user).on_frame(*frame);
                                                           return 0;
                                                         });
    nghttp2_session_callbacks_set_on_data_chunk_recv_callback(
        all, [](nghttp2_session*, uint8_t, int32_t id, const uint8_t* data, size_t size, void* user) {
          of(user).on_data(id, view(data, size));
          return 0;
        });
    nghttp2_session_callbacks_set_on_frame_send_callback(all,
                                                         [](nghttp2_session*, const nghttp2_frame* frame, void* user) {
                                                           of(user).on_sent(*frame);
                                                           return 0;
                                                         });
    nghttp2_session_callbacks_set_on_stream_close_callback(all, [](nghttp2_session*, int32_t id, uint32_t, void* user) {
      of(user).on_closed(id);
      return 0;
    });
    nghttp2_session_callbacks_set_send_data_callback(
        all, [](nghttp2_session*, nghttp2_frame*, const uint8_t* head, size_t length, nghttp2_data_source* source,
                void* user) { return of(user).send_data(*static_cast<GrpcCall*>(source->ptr), head, length); });
    return all;
  }();
  return made;
}

Http2Connection::Http2Connection(IoThread& io, Socket socket, std::shared_ptr<const Peer> peer, bool tcp)
    : Connection(io, std::move(socket), std::move(peer), tcp) {
  CHECK(nghttp2_session_server_new2(&session_, callbacks(), this, options()) == 0);
  const nghttp2_settings_entry settings[] = {
      {NGHTTP2_SETTINGS_MAX_CONCURRENT_STREAMS, io.limits().http2_calls_max},
      {NGHTTP2_SETTINGS_INITIAL_WINDOW_SIZE, kHttp2StreamWindow},
      {NGHTTP2_SETTINGS_MAX_HEADER_LIST_SIZE, kHeadBytesMax},
  };
  CHECK(nghttp2_submit_settings(session_, NGHTTP2_FLAG_NONE, settings, std::size(settings)) == 0);
  CHECK(nghttp2_session_set_local_window_size(session_, NGHTTP2_FLAG_NONE, 0, kHttp2ConnectionWindow) == 0);
}

Http2Connection::~Http2Connection() { nghttp2_session_del(session_); }

void Http2Connection::begin(std::string_view first) {
  if (io_.refuses_clients()) delay_preface();
  on_input(first);
  unsettle();
}

// A gRPC client reconnects right after a GOAWAY, and balances calls to a server as soon as it has the server's
// SETTINGS. Meanwhile it uses its other servers. A client that knows only this one waits, and can still diagnose it.
void Http2Connection::delay_preface() {
  preface_timer_ = std::make_unique<boost::asio::steady_timer>(io_.context(), kHttp2PrefaceDelay);
  preface_timer_->async_wait([weak = std::weak_ptr(self())](const boost::system::error_code& error) {
    const auto self = weak.lock();
    if (error || self == nullptr) return;
    self->preface_timer_.reset();
    self->unsettle();
  });
}

// A watcher that does not read costs what is in Output and this; the kernel would buffer megabytes.
void Http2Connection::begin_streams() {
  if (!tcp_ || has_streams_) return;
  has_streams_ = true;
  const int lowat = kStreamUnsentBytesMax;
  (void)::setsockopt(native_socket(), IPPROTO_TCP, TCP_NOTSENT_LOWAT, &lowat, sizeof(lowat));
}

// --- What comes in

void Http2Connection::on_input(std::string_view data) {
  if (lingering_) return;
  keepalive_.on_activity();
  const ssize_t done = nghttp2_session_mem_recv(session_, reinterpret_cast<const uint8_t*>(data.data()), data.size());
  // What can be understood but may not be is answered with GOAWAY by nghttp2 itself; this is a flood, or no HTTP/2.
  if (done < 0 || keepalive_.too_many_pings()) return linger();
  unsettle();
}

GrpcCall* Http2Connection::find(int32_t id) {
  if (newest_call_ != nullptr && newest_call_->id() == id) return newest_call_;
  const auto at = calls_.find(id);
  return at == calls_.end() ? nullptr : at->second.get();
}

// Clients retry streams above a GOAWAY's id, so these must never run (RFC 9113, section 8.7). nghttp2 delivers them
// until the GOAWAY is written, and closes them then.
int Http2Connection::on_begin(int32_t id) {
  preface_timer_.reset();  // this client does not wait for it
  if (refusing_) return 0;
  newest_call_ = calls_.emplace(id, std::make_shared<GrpcCall>(*this, id)).first->second.get();
  return 0;
}

int Http2Connection::on_header(int32_t id, std::string_view name, std::string_view value) {
  GrpcCall* call = find(id);
  if (call == nullptr || call->add_header(name, value)) return 0;
  return NGHTTP2_ERR_TEMPORAL_CALLBACK_FAILURE;
}

void Http2Connection::on_ping(const nghttp2_ping& ping) {
  if ((ping.hd.flags & NGHTTP2_FLAG_ACK) == 0) {
    keepalive_.on_client_ping(IoThread::Clock::now());
    // gRPC clients recognize this text and double their interval.
    if (keepalive_.too_many_pings()) refuse_calls(NGHTTP2_ENHANCE_YOUR_CALM, "too_many_pings");
  } else if (going_away_ && !std::ranges::equal(ping.opaque_data, kKeepalivePayload)) {
    refuse_calls(NGHTTP2_NO_ERROR);
    if (stopping_) cancel_streams(kErrorStopped, /*needing_leader=*/false);
  }
}

void Http2Connection::on_frame(const nghttp2_frame& frame) {
  if (frame.hd.type == NGHTTP2_PING) return on_ping(frame.ping);
  const auto call = calls_.find(frame.hd.stream_id);
  if (call == calls_.end()) return;
  if (frame.hd.type == NGHTTP2_RST_STREAM) return on_reset(*call->second);
  const auto kept = call->second;  // it may end within
  const bool head = frame.hd.type == NGHTTP2_HEADERS && frame.headers.cat == NGHTTP2_HCAT_REQUEST;
  if (head) kept->on_headers();
  const bool last = (frame.hd.type == NGHTTP2_HEADERS || frame.hd.type == NGHTTP2_DATA) &&
                    (frame.hd.flags & NGHTTP2_FLAG_END_STREAM) != 0;
  if (last) return kept->on_end();
  if (frame.hd.type != NGHTTP2_DATA || frame.hd.length > 0) {
    empty_frames_ = 0;
  } else if (++empty_frames_ == kHttp2EmptyFramesMax) {  // they cost the client little, and mean nothing
    (void)nghttp2_session_terminate_session(session_, NGHTTP2_ENHANCE_YOUR_CALM);
  }
}

// A token bucket against rapid resets. Cancelling an answered stream is how gRPC clients normally end it.
void Http2Connection::on_reset(const GrpcCall& call) {
  if (call.response_started()) return;
  const auto now = IoThread::Clock::now();
  const std::chrono::duration<double> elapsed = now - std::exchange(last_reset_, now);
  resets_left_ = std::min<double>(kHttp2ResetsAtOnce, resets_left_ + elapsed.count() * kHttp2ResetsPerSecond) - 1;
  if (resets_left_ < 0) refuse_calls(NGHTTP2_ENHANCE_YOUR_CALM);
}

void Http2Connection::on_data(int32_t id, std::string_view data) {
  (void)nghttp2_session_consume_connection(session_, data.size());
  if (const auto call = calls_.find(id); call != calls_.end()) {
    const auto kept = call->second;
    kept->on_data(data);
  }
}

void Http2Connection::on_closed(int32_t id) {
  const auto node = calls_.extract(id);
  if (node.empty()) return;
  if (node.mapped().get() == newest_call_) newest_call_ = nullptr;
  node.mapped()->on_closed();
}

// --- Calls

void Http2Connection::post(Letter letter) { inbox_->put(std::move(letter)); }

void Http2Connection::receive(Letter& letter) {
  if (const auto call = calls_.find(static_cast<int32_t>(letter.call)); call != calls_.end()) {
    const auto kept = call->second;
    kept->take(letter);
  }
}

void Http2Connection::call_ready(std::shared_ptr<GrpcCall> call) {
  ready_.push_back(std::move(call));
  io_.count_multiplexed_call();
  tell_ready();
}

void Http2Connection::tell_ready() {
  if (ready_told_ || closed()) return;
  ready_told_ = true;
  io_.call_ready(shared_from_this());
}

// Calls wait while the client does not take the answers of those before, and for others after some.
void Http2Connection::run_calls() {
  ready_told_ = false;
  if (closed()) return;
  // The end of the input cancels all calls, but would be read only after these had started.
  if (client_hung_up()) return abort();
  size_t done = 0;
  while (done < ready_.size() && done < kHttp2CallsAtOnce && !unary_output_full()) ready_[done++]->run();
  ready_.erase(ready_.begin(), ready_.begin() + static_cast<ptrdiff_t>(done));
  unsettle();
}

void Http2Connection::pump(uint64_t stream) {
  if (const auto call = calls_.find(static_cast<int32_t>(stream)); call != calls_.end()) {
    const auto kept = call->second;
    kept->pump();
    unsettle();
  }
}

void Http2Connection::keep(size_t before, size_t after) {
  kept_ += after - before;
  (void)account(kept_);
}

void Http2Connection::consume(int32_t id, size_t bytes) {
  if (bytes > 0) (void)nghttp2_session_consume_stream(session_, id, bytes);
}

Error Http2Connection::too_large(size_t size) const {
  return {Code::kResourceExhausted, "grpc: received message larger than max (" + std::to_string(size) + " vs. " +
                                        std::to_string(io_.limits().message_bytes_max()) + ")"};
}

// --- Answers

void Http2Connection::submit_head(GrpcCall& call, const nghttp2_nv* headers, size_t count, bool last) {
  nghttp2_data_provider body{};
  body.source.ptr = &call;
  body.read_callback = [](nghttp2_session*, int32_t, uint8_t*, size_t length, uint32_t* flags,
                          nghttp2_data_source* source, void* user) {
    return of(user).read_body(*static_cast<GrpcCall*>(source->ptr), length, flags);
  };
  (void)nghttp2_submit_response(session_, call.id(), headers, count, last ? nullptr : &body);
  unsettle();
}

void Http2Connection::resume(GrpcCall& call) {
  (void)nghttp2_session_resume_data(session_, call.id());
  unsettle();
}

ssize_t Http2Connection::read_body(GrpcCall& call, size_t length, uint32_t* flags) {
  if (call.is_truncated()) return NGHTTP2_ERR_TEMPORAL_CALLBACK_FAILURE;  // resets the stream
  const size_t bytes = std::min(length, call.body_bytes());
  if (bytes == 0 && !call.body_ends()) return NGHTTP2_ERR_DEFERRED;
  if (bytes > 0) *flags |= NGHTTP2_DATA_FLAG_NO_COPY;
  if (bytes == call.body_bytes() && call.body_ends()) {
    *flags |= NGHTTP2_DATA_FLAG_EOF;
    if (call.codec() == Codec::kGrpc) {
      *flags |= NGHTTP2_DATA_FLAG_NO_END_STREAM;
      call.submit_trailers(session_);
    }
  }
  return static_cast<ssize_t>(bytes);
}

int Http2Connection::send_data(GrpcCall& call, const uint8_t* head, size_t length) {
  constexpr size_t kFrameHead = 9;
  if (out_.size() >= kHttp2OutputBytesMax) return NGHTTP2_ERR_WOULDBLOCK;
  std::string& out = out_.tail();
  out.append(view(head, kFrameHead));
  call.take_body(out, length);
  if (!call.is_stream()) progress_ = true;
  return 0;
}

// A client that has not ended its request is told that nobody will read the rest.
void Http2Connection::on_sent(const nghttp2_frame& frame) {
  // The ping of go_away(). Queued any earlier, it would overtake the GOAWAY.
  if (frame.hd.type == NGHTTP2_GOAWAY && going_away_ && !refusing_) {
    (void)nghttp2_submit_ping(session_, NGHTTP2_FLAG_NONE, nullptr);
  }
  if (frame.hd.type == NGHTTP2_HEADERS || frame.hd.type == NGHTTP2_DATA) keepalive_.on_response_sent();
  if (frame.hd.type == NGHTTP2_HEADERS) {
    if (GrpcCall* call = find(frame.hd.stream_id)) call->on_response_started();
  }
  const bool last = (frame.hd.type == NGHTTP2_HEADERS || frame.hd.type == NGHTTP2_DATA) &&
                    (frame.hd.flags & NGHTTP2_FLAG_END_STREAM) != 0;
  if (!last || nghttp2_session_get_stream_remote_close(session_, frame.hd.stream_id) != 0) return;
  if (const GrpcCall* call = find(frame.hd.stream_id); call != nullptr && call->drains_body()) return;
  (void)nghttp2_submit_rst_stream(session_, NGHTTP2_FLAG_NONE, frame.hd.stream_id, NGHTTP2_NO_ERROR);
}

void Http2Connection::reset_if_answered(const GrpcCall& call) {
  if (nghttp2_session_get_stream_local_close(session_, call.id()) != 1) return;
  (void)nghttp2_submit_rst_stream(session_, NGHTTP2_FLAG_NONE, call.id(), NGHTTP2_NO_ERROR);
  unsettle();
}

void Http2Connection::refuse_stream(int32_t id) {
  (void)nghttp2_submit_rst_stream(session_, NGHTTP2_FLAG_NONE, id, NGHTTP2_REFUSED_STREAM);
  unsettle();
}

void Http2Connection::before_write() {
  if (lingering_ || preface_timer_ != nullptr) return;
  while (out_.size() < kHttp2OutputBytesMax && pass_bytes_left_to_make() > 0) {
    const uint8_t* bytes = nullptr;
    const size_t before = out_.size();
    const ssize_t size = nghttp2_session_mem_send(session_, &bytes);
    if (size < 0) return abort();
    if (size > 0) out_.tail().append(view(bytes, static_cast<size_t>(size)));
    if (size == 0 && out_.size() == before) break;
  }
}

void Http2Connection::after_write() {
  if (preface_timer_ != nullptr) return;
  if (lingering_) {
    if (out_.empty()) end_sending();
    return;
  }
  const bool more = nghttp2_session_want_write(session_) != 0;
  if (more && !writing_ && !awaits_pass_) {
    if (pass_bytes_left_to_make() == 0) {
      wait_pass();
    } else {
      unsettle();
    }
  }
  if (!ready_.empty() && !unary_output_full()) tell_ready();
  const bool watched = queued_ > 0 && stall_deadline_ == IoThread::Clock::time_point::max();
  if (watched || progress_) stall_deadline_ = io_.now() + io_.limits().write_timeout;
  if (queued_ == 0) stall_deadline_ = IoThread::Clock::time_point::max();
  progress_ = false;
  if (more || !out_.empty()) return;
  if (going_away_ && refusing_ && calls_.empty()) return output_acknowledged() ? abort() : linger();
  if (nghttp2_session_want_read(session_) == 0) linger();
}

// --- Ends

// Closing with unread input would reset the connection and could destroy the last frames on their way.
void Http2Connection::linger() {
  if (lingering_) return;
  preface_timer_.reset();
  before_write();  // GOAWAY
  if (closed()) return;
  lingering_ = true;
  linger_deadline_ = io_.now() + kLingerTimeout;
  unsettle();
}

void Http2Connection::on_abort() {
  preface_timer_.reset();
  ready_.clear();
  auto calls = std::move(calls_);
  calls_.clear();
  newest_call_ = nullptr;
  for (const auto& [id, call] : calls) call->on_closed();
}

// First GOAWAY only asks the client to begin nothing more here; when it has answered the ping behind that, all that it
// had begun before it knew is here, and the second one says so. Nothing is lost on the way.
void Http2Connection::go_away() {
  if (std::exchange(going_away_, true)) return;
  preface_timer_.reset();
  (void)nghttp2_submit_shutdown_notice(session_);
  unsettle();
}

void Http2Connection::begin_stop() {
  stopping_ = true;
  go_away();
  cancel_streams(kErrorStopped, /*needing_leader=*/false);
  unsettle();
}

void Http2Connection::refuse_calls(uint32_t error_code, std::string_view reason) {
  if (refusing_) return;
  refusing_ = true;
  (void)nghttp2_submit_goaway(session_, NGHTTP2_FLAG_NONE, nghttp2_session_get_last_proc_stream_id(session_),
                              error_code, reinterpret_cast<const uint8_t*>(reason.data()), reason.size());
}

void Http2Connection::cancel_streams(const char* why, bool needing_leader) {
  std::vector<std::shared_ptr<GrpcCall>> calls;
  for (const auto& [id, call] : calls_) {
    if (call->is_stream() && (call->lost_leader() || !needing_leader)) calls.push_back(call);
  }
  for (const auto& call : calls) call->cancel_stream(why);
}

void Http2Connection::sweep(IoThread::Clock::time_point now) {
  if (now >= linger_deadline_ || now >= stall_deadline_) return abort();
  if (awaits_pass_) keepalive_.on_activity();  // input is not read while the client takes output at full speed
  const Keepalive::Action action = lingering_ ? Keepalive::Action::kNone : keepalive_.check(now);
  if (action == Keepalive::Action::kClose) return abort();
  if (action == Keepalive::Action::kPing) {
    (void)nghttp2_submit_ping(session_, NGHTTP2_FLAG_NONE, kKeepalivePayload);
    unsettle();
  }
  if (io_.leaderless(1)) cancel_streams(kErrorNoLeader, /*needing_leader=*/true);
  // Streams close later, when their frames are written.
  for (const auto& [id, call] : calls_) call->sweep(now, /*paused=*/awaits_pass_);
}

}  // namespace http
