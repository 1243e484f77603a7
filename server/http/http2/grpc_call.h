// One gRPC call on one stream of an HTTP/2 connection: from headers and bytes to request messages, from answers to
// bytes and trailers. A unary call is a ReplyTarget, a streaming one the front end's side of a StreamHandler.
// A request that is not gRPC runs the same way, in the format of its JsonExchange.
//
// Io thread only, but for what ReplyTarget declares.
#pragma once

#include <atomic>
#include <boost/asio/steady_timer.hpp>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "clients/ledger.h"
#include "http/http2/call_headers.h"
#include "http/http2/http2_connection.h"
#include "http/http2/json_exchange.h"
#include "http/io/message_progress.h"
#include "http/router/handler.h"

namespace http {

class Stream;

class GrpcCall final : public ReplyTarget, public PlainTarget, public std::enable_shared_from_this<GrpcCall> {
 public:
  GrpcCall(Http2Connection& connection, int32_t id);
  ~GrpcCall() override;

  // Any thread.
  void answer(uint64_t call, Answer answer) override;
  void answer_now(uint64_t call, const Message& response) override;
  void answer_part(uint64_t call, std::shared_ptr<const Encoded> part, bool last) override;
  bool wanted(uint64_t) const override { return wanted_.load(std::memory_order_acquire); }
  Codec codec() const override { return json_ ? Codec::kJson : Codec::kGrpc; }
  void answer_plain(uint64_t call, PlainResponse response) override;

  void mark_repeatable_elsewhere(uint64_t) override { repeatable_elsewhere_ = true; }  // I/O thread only

  // What the client sends.
  bool add_header(std::string_view name, std::string_view value) {  // false: too many of them
    return headers_.add(io_->shared().router, name, value);
  }
  void on_headers();  // all are there
  void on_data(std::string_view data);
  void on_end();     // the client will send no more
  void on_closed();  // the stream is over, whoever ended it; the connection may be gone after it

  void run();  // its handler, if it is unary
  void take(Letter& letter);
  void pump();
  void sweep(IoThread::Clock::time_point now, bool paused);  // `paused`: the connection is not reading
  void cancel_stream(const char* why);                       // Unavailable; a unary call is let finish
  // etcd's clients report the end to the application, so a gRPC stream must outlast a split vote. The SDK resumes.
  bool lost_leader() const { return headers_.needs_leader && io_->leaderless(json_ ? 1 : 3); }

  // The response headers were written, not merely queued.
  void on_response_started() { response_started_ = true; }
  bool response_started() const { return response_started_; }

  // The body of the answer.
  size_t body_bytes() const { return body_bytes_; }
  bool body_ends() const { return outcome_.has_value() && delayed_ == nullptr; }
  bool drains_body() const { return json_ && json_->drains_body(); }
  bool is_truncated() const { return json_ && json_->is_truncated(); }
  void take_body(std::string& to, size_t bytes);  // moves its next bytes
  void submit_trailers(nghttp2_session* session);
  int32_t id() const { return id_; }
  bool is_stream() const { return endpoint_ != nullptr && endpoint_->stream != nullptr; }  // also when it is over

 private:
  class CallSink;
  struct Piece {
    std::string own;
    std::shared_ptr<const Encoded> shared;
    std::string_view view() const { return shared ? std::string_view(shared->bytes) : std::string_view(own); }
  };

  void route();
  void start();
  void collect_body(std::string_view data);
  void complete_body();
  void respond_plain(PlainResponse response);
  const Message& prototype() const { return *(is_stream() ? endpoint_->stream->request : endpoint_->unary->request); }
  std::string encode(const Message& response) const;
  CallInfo call_info();
  void count(size_t event) {
    if (endpoint_ != nullptr && endpoint_->plain == nullptr) io_->count(*endpoint_, event);
  }
  bool over() const { return outcome_.has_value() || connection_ == nullptr; }
  void open_stream();
  bool keep(size_t bytes_more_of_request);
  void read_unary();
  void deliver();
  Result<MessagePtr> next_message(size_t& end);
  void set_deadline();
  void on_deadline();
  void send(std::string bytes);
  void send(std::shared_ptr<const Encoded> encoded);
  void add_body(Piece piece);
  void queue_body(Piece piece);
  void end(Status outcome);
  Code delay_refusal();  // returns the code for the client
  void send_outcome();
  void refuse(int status);  // not gRPC at all
  std::unique_ptr<StreamHandler> close_stream();
  bool output_full() const { return body_bytes_ >= kStreamOutputBytesMax; }
  template <class Content>
  void dispatch(Content content);  // to take(), from any thread

  Http2Connection* connection_;
  const std::shared_ptr<Http2Connection> owner_;  // for letters, which may come when the connection is closed
  IoThread* const io_;
  const int32_t id_;
  std::atomic<bool> wanted_{false};

  // The head of the request.
  CallHeaders headers_;
  std::unique_ptr<JsonExchange> json_;  // null for gRPC; set before any handler runs
  const Router::Endpoint* endpoint_ = nullptr;
  std::optional<IoThread::Clock::time_point> deadline_;
  std::unique_ptr<boost::asio::steady_timer> timer_;

  // The messages of the request.
  std::string in_;            // received, no whole message or one that is held back
  size_t unconsumed_ = 0;     // of the stream's window
  size_t kept_ = 0;           // counted at the connection
  bool ended_ = false;        // by the client
  bool half_closed_ = false;  // told to the handler
  bool held_back_ = false;    // in_ waits for the handler or the output
  MessageProgress progress_;
  MessagePtr request_;
  bool running_ = false;  // the handler of a unary call has the message

  std::shared_ptr<Stream> stream_;
  std::unique_ptr<StreamHandler> handler_;
  bool pull_again_ = false;

  // The answer.
  bool headed_ = false;
  bool oversized_ = false;  // a response was too large to encode: nothing may follow it, and the call fails
  bool response_started_ = false;
  bool within_message_ = false;  // of a stream: more pieces of the last message must follow
  std::vector<Piece> body_;
  size_t body_first_ = 0;   // pieces before it are taken
  size_t body_offset_ = 0;  // taken of body_[body_first_]
  size_t body_bytes_ = 0;
  bool repeatable_elsewhere_ = false;
  std::optional<Status> outcome_;
  std::unique_ptr<clients::DelayedRefusal> delayed_;  // withholds outcome_ until sweep() finds it due
};

}  // namespace http
