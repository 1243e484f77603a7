// One HTTP/2 connection with its calls. nghttp2 knows the frames, header compression, settings, pings and windows;
// what a call is is in grpc_call.h. Lives on one io thread.
//
// Memory, for each connection: what is written and not yet taken by the socket (kHttp2OutputBytesMax and a frame), of
// unary answers kUnaryOutputBytesMax and one answer before further calls wait, of each stream kStreamOutputBytesMax and
// one message, and of what is received a window for each call, all of which count in limits.requests_bytes_max.
#pragma once

#include <nghttp2/nghttp2.h>

#include <boost/asio/steady_timer.hpp>
#include <memory>
#include <string_view>
#include <unordered_map>
#include <vector>

#include "http/http2/keepalive.h"
#include "http/io/connection.h"

namespace http {

class GrpcCall;

class Http2Connection final : public Connection {
 public:
  Http2Connection(IoThread& io, Socket socket, std::shared_ptr<const Peer> peer, bool tcp);
  ~Http2Connection() override;

  void begin(std::string_view first);  // instead of start(): with what was read already
  void start() override {}
  void receive(Letter& letter) override;
  void run_calls() override;
  void pump(uint64_t stream) override;
  void sweep(IoThread::Clock::time_point now) override;
  void begin_stop() override;

  // For its calls.
  IoThread& io() { return io_; }
  const std::shared_ptr<const Peer>& peer() const { return peer_; }
  std::shared_ptr<Http2Connection> self() { return std::static_pointer_cast<Http2Connection>(shared_from_this()); }
  void call_ready(std::shared_ptr<GrpcCall> call);
  void begin_streams();      // one is open
  void post(Letter letter);  // any thread
  // The head of the answer, and the call's body after it; or, with `last`, only a head.
  void submit_head(GrpcCall& call, const nghttp2_nv* headers, size_t count, bool last);
  void resume(GrpcCall& call);             // there is more of its body
  void consume(int32_t id, size_t bytes);  // the client may send so much more on the stream
  void keep(size_t before, size_t after);  // of requests; see Connection::account
  bool crowded() const { return kept_ > kRequestBytesFree && io_.shared().crowded(); }
  void queued(size_t before, size_t after) { queued_ += after - before; }  // of unary answers
  bool unary_output_full() const { return queued_ >= kUnaryOutputBytesMax; }
  void reset_if_answered(const GrpcCall& call);  // closes a stream of which only the request is still open
  void go_away();  // the client needs a new connection for new calls; those in flight and streams continue
  void refuse_stream(int32_t id);  // resets it in a way that lets the client repeat the call
  Error too_large(size_t size) const;
  bool serves_gateway() const { return serves_ == Serves::kAll; }
  using Connection::secure;
  using Connection::unsettle;

 private:
  bool wants_input() const override { return !awaits_pass_; }
  bool idle() const override { return calls_.empty() && !stopping_; }
  void on_input(std::string_view data) override;
  void on_eof() override { abort(); }
  void before_write() override;
  void after_write() override;
  void on_abort() override;

  static nghttp2_session_callbacks* callbacks();
  static Http2Connection& of(void* user) { return *static_cast<Http2Connection*>(user); }
  GrpcCall* find(int32_t id);
  int on_begin(int32_t id);
  int on_header(int32_t id, std::string_view name, std::string_view value);
  void on_frame(const nghttp2_frame& frame);
  void on_ping(const nghttp2_ping& ping);
  void on_reset(const GrpcCall& call);
  void on_data(int32_t id, std::string_view data);
  void on_sent(const nghttp2_frame& frame);
  void on_closed(int32_t id);
  ssize_t read_body(GrpcCall& call, size_t length, uint32_t* flags);
  int send_data(GrpcCall& call, const uint8_t* frame_head, size_t length);
  void delay_preface();
  void tell_ready();
  void linger();
  void refuse_calls(uint32_t error_code, std::string_view reason = {});  // sends GOAWAY; calls in flight complete
  void cancel_streams(const char* why, bool needing_leader);

  nghttp2_session* session_ = nullptr;
  Keepalive keepalive_{io_.shared().options.keepalive};
  std::unordered_map<int32_t, std::shared_ptr<GrpcCall>> calls_;
  GrpcCall* newest_call_ = nullptr;               // of `calls_`; saves a lookup for each of its headers
  std::vector<std::shared_ptr<GrpcCall>> ready_;  // to be run
  bool ready_told_ = false;
  bool has_streams_ = false;
  std::unique_ptr<boost::asio::steady_timer> preface_timer_;  // nothing is sent while it exists
  bool going_away_ = false;                                   // the client is asked to begin no new calls
  bool stopping_ = false;                                     // and its streams are cancelled
  bool refusing_ = false;                                     // none are taken; closed after the last one
  bool lingering_ = false;                                    // all is out; the client gets time to read it
  int empty_frames_ = 0;
  double resets_left_ = kHttp2ResetsAtOnce;
  IoThread::Clock::time_point last_reset_;
  size_t kept_ = 0;
  size_t queued_ = 0;
  bool progress_ = false;  // some of what is queued went out since the last look
  IoThread::Clock::time_point stall_deadline_ = IoThread::Clock::time_point::max();
  IoThread::Clock::time_point linger_deadline_ = IoThread::Clock::time_point::max();
};

}  // namespace http
