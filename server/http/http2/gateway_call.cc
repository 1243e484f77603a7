// JSON calls and plain routes over HTTP/2. TLS clients that offer both protocols get HTTP/2, because a proxy may carry
// gRPC on the connection; curl, Prometheus and browsers make the same offer.
#include <algorithm>
#include <utility>

#include "http/http2/grpc_call.h"
#include "http/http2/http2_headers.h"
#include "http/json/json_write.h"
#include "http/wire/grpc_wire.h"

namespace http {

// --- Requests

void GrpcCall::begin_gateway() {
  gateway_ = std::make_unique<Gateway>();
  Route route = route_request(io_->shared().router, io_->shared().options, head_, connection_->secure());
  if (route.response) return respond_plain(std::move(*route.response));
  endpoint_ = route.endpoint;
  gateway_->query = std::move(route.query);
  if (endpoint_->plain != nullptr) return;
  count(kCallStarted);
  if (timeout_ && !timeout_->empty()) {
    const auto timeout = grpc::parse_timeout(*timeout_);
    if (!timeout) return end(fail(Code::kInvalidArgument, "invalid grpc-timeout: " + *timeout_));
    deadline_ = IoThread::Clock::now() + *timeout;
  }
  if (needs_leader_ && !io_->has_leader()) return end(fail(Code::kUnavailable, kErrorNoLeader));
  set_deadline();
  if (!over() && is_stream() && !endpoint_->stream->single_request) open_stream();
}

void GrpcCall::collect_body(std::string_view data) {
  connection_->consume(id_, data.size());
  if (endpoint_->plain != nullptr) return;
  in_.append(data);
  if (in_.size() > io_->limits().body_bytes_max()) return end(fail(too_large(in_.size())));
  (void)keep(0);
}

void GrpcCall::complete_body() {
  if (endpoint_->plain != nullptr) return connection_->call_ready(shared_from_this());
  const std::string body = std::exchange(in_, {});
  request_.reset((is_stream() ? endpoint_->stream->request : endpoint_->unary->request)->New());
  Status valid = json::parse(body, *request_);
  if (valid) valid = check_size(*request_, body.size());
  if (!valid) return end(std::move(valid));
  count(kCallReceived);
  if (is_stream()) {
    open_stream();
    if (!over()) handler_->on_message(std::move(request_));
    return;
  }
  wanted_.store(true, std::memory_order_release);
  connection_->call_ready(shared_from_this());
}

Result<MessagePtr> GrpcCall::next_json_message(size_t& end) {
  json::Scanner& scanner = gateway_->scanner;
  const std::string_view text = std::string_view(in_).substr(end);
  const auto found = scanner.scan(text);
  if (scanner.end() > io_->limits().body_bytes_max()) return fail(too_large(scanner.end()));
  if (found == json::Scanner::Found::kMore) return MessagePtr();
  MessagePtr message(endpoint_->stream->request->New());
  if (found == json::Scanner::Found::kNotObject ||
      !json::parse(text.substr(scanner.begin(), scanner.size()), *message)) {
    // As in etcd's gateway, an invalid message ends the request body.
    ended_ = true;
    end = in_.size();
    return MessagePtr();
  }
  TRY(check_size(*message, scanner.size()));
  end += scanner.end();
  scanner.reset();
  count(kCallReceived);
  return message;
}

// A message is smaller than its JSON, so most need not be measured.
Status GrpcCall::check_size(const Message& message, size_t json_bytes) const {
  const size_t limit = io_->limits().message_bytes_max();
  if (json_bytes <= limit || message.ByteSizeLong() <= limit) return {};
  return fail(too_large(message.ByteSizeLong()));
}

// --- Responses

void GrpcCall::submit_gateway_head(HeadOptions options) {
  const std::string more = std::string(options.more).append(gateway_->streaming ? kStreamHeader : "");
  options.more = more;
  options.allow_origin = allowed_origin(io_->shared().options, head_);
  io_->responses().head(gateway_->head, options);
  gateway_->status = options.status;
  headed_ = true;
  if (options.status == http_status(Code::kOk) || !drains_body()) flush_gateway_head();
}

// Converts the HTTP/1.1 header lines, so that both protocols send the same fields.
void GrpcCall::flush_gateway_head() {
  const std::string text = std::exchange(gateway_->head, {});
  const std::string status = std::to_string(gateway_->status);
  std::vector<nghttp2_nv> fields = {header(":status", status)};
  for (std::string_view rest = text; !rest.empty();) {
    const std::string_view line = rest.substr(0, rest.find("\r\n"));
    rest.remove_prefix(std::min(rest.size(), line.size() + 2));
    // nghttp2 converts the names to lower case.
    if (const size_t colon = line.find(": "); colon != std::string_view::npos) {
      fields.push_back(header(line.substr(0, colon), line.substr(colon + 2)));
    }
  }
  connection_->submit_head(*this, fields.data(), fields.size(), /*last=*/false);
}

void GrpcCall::respond_plain(PlainResponse response) {
  const std::string lines = header_lines(response);
  submit_gateway_head({.status = response.status,
                       .content_type = response.content_type,
                       .more = lines,
                       .length = response.body.size()});
  if (head_.method != "HEAD") queue_body({std::move(response.body), nullptr});
  end({});
}

void GrpcCall::end_gateway(const Status& outcome) {
  if (outcome) {
    if (!headed_) submit_gateway_head({});
  } else if (headed_ && !gateway_->streaming) {
    gateway_->truncated = true;
  } else {
    const Error& error = outcome.error();
    const std::string lines = error_headers(error);
    if (!headed_) submit_gateway_head({.status = http_status(error.code), .content_type = kJsonType, .more = lines});
    std::string body;
    if (gateway_->streaming) {
      body = stream_error_line(error);
    } else {
      json::append_error(body, error);
    }
    queue_body({std::move(body), nullptr});
  }
  connection_->resume(*this);
}

}  // namespace http
