// The HTTP and JSON format of one HTTP/2 request that is not gRPC, with the same responses as over HTTP/1.1. TLS
// clients that offer both protocols get HTTP/2, because a proxy may carry gRPC on the connection; curl, Prometheus and
// browsers make the same offer.
//
// Its GrpcCall runs the handler and owns the buffers and flow control. Io thread only.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "http/http2/http2_connection.h"
#include "http/io/response.h"
#include "http/io/routing.h"
#include "http/json/json_parse.h"

namespace http {

class JsonExchange {
 public:
  // The arguments must outlive this object. `call` only identifies the stream to `connection`.
  JsonExchange(Http2Connection& connection, GrpcCall& call, const RouteRequest& request,
               std::optional<uint64_t> content_length);

  // The request.
  Route route();
  std::string take_query() { return std::move(query_); }
  void on_data(size_t bytes) { received_ += bytes; }
  uint64_t received() const { return received_; }
  void on_end() { stop_awaiting_body(); }
  // Until a stream begins, the caller collects the body for parse_body(). After that it uses next_message().
  void begin_stream() { streaming_ = true; }
  bool collects_body() const { return !streaming_; }
  Result<MessagePtr> parse_body(std::string_view body, const Message& prototype) const;
  // Parses the message at `offset` and advances past it; null if there is none. An invalid one sets `ended`.
  Result<MessagePtr> next_message(std::string_view in, const Message& prototype, size_t& offset, bool& ended);
  void on_stall();  // the caller then ends the call, and finish() responds with 408
  // curl 7.88 loses a response that a reset follows, and hangs on an error that precedes the end of its upload. A body
  // with a Content-Length is therefore read for one more body_progress_period, and an error response waits for it.
  bool drains_body() const { return awaits_body_ && content_length_.has_value(); }
  void limit_draining(IoThread::Clock::time_point now);  // at each sweep

  // The response. These submit its headers, and return the bytes to append to its body.
  void begin_messages() { submit_head({.content_type = kJsonType, .more = kCallHeader}); }
  std::string respond(PlainResponse response);
  std::string finish(const Status& outcome, bool within_message);  // `within_message`: a line is incomplete
  bool is_truncated() const { return truncated_; }                 // a response in parts failed after the first part

 private:
  const Limits& limits() const { return connection_.io().limits(); }
  Status check_size(const Message& message, size_t json_bytes) const;
  void stop_awaiting_body();
  void submit_head(HeadOptions options);
  void flush_head();

  Http2Connection& connection_;
  GrpcCall& call_;

  const RouteRequest& request_;
  const std::optional<uint64_t> content_length_;
  std::string query_;
  json::Scanner scanner_;
  uint64_t received_ = 0;
  IoThread::Clock::time_point drain_deadline_ = IoThread::Clock::time_point::max();  // set by finish()
  bool awaits_body_ = true;
  bool streaming_ = false;
  bool stalled_ = false;

  int status_ = 0;    // 0 until the response has headers
  std::string head_;  // in HTTP/1.1 syntax, until it is submitted
  bool truncated_ = false;
};

}  // namespace http
