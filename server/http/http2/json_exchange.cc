#include "http/http2/json_exchange.h"

#include <algorithm>
#include <utility>

#include "http/http2/http2_headers.h"
#include "http/json/json_write.h"

namespace http {

JsonExchange::JsonExchange(Http2Connection& connection, GrpcCall& call, const RouteRequest& request,
                           std::optional<uint64_t> content_length)
    : connection_(connection), call_(call), request_(request), content_length_(content_length) {}

// --- Requests

Route JsonExchange::route() {
  // nghttp2's validation of fields is disabled, and a redirect copies the query into a header.
  if (std::ranges::any_of(request_.target, [](unsigned char c) { return c <= ' ' || c == 0x7f; })) {
    return {.response = PlainResponse{.status = 400, .body = "400 Bad Request"}};
  }
  const auto& shared = connection_.io().shared();
  Route route = route_request(shared.router, shared.options, request_, connection_.secure());
  query_ = std::move(route.query);
  return route;
}

Result<MessagePtr> JsonExchange::parse_body(std::string_view body, const Message& prototype) const {
  if (content_length_.value_or(body.size()) != body.size()) {
    return fail(Code::kInvalidArgument, "the request body does not match its Content-Length");
  }
  MessagePtr message(prototype.New());
  TRY(json::parse(body, *message));
  TRY(check_size(*message, body.size()));
  return message;
}

Result<MessagePtr> JsonExchange::next_message(std::string_view in, const Message& prototype, size_t& offset,
                                              bool& ended) {
  const std::string_view text = in.substr(offset);
  const auto found = scanner_.scan(text);
  if (scanner_.end() > limits().body_bytes_max()) return fail(connection_.too_large(scanner_.end()));
  if (found == json::Scanner::Found::kMore) {
    offset += scanner_.skip_space();
    return MessagePtr();
  }
  MessagePtr message(prototype.New());
  if (found == json::Scanner::Found::kNotObject ||
      !json::parse(text.substr(scanner_.begin(), scanner_.size()), *message)) {
    // As in etcd's gateway, an invalid message ends the request body.
    ended = true;
    offset = in.size();
    return MessagePtr();
  }
  TRY(check_size(*message, scanner_.size()));
  offset += scanner_.end();
  scanner_.reset();
  return message;
}

// A message is smaller than its JSON, so most need not be measured.
Status JsonExchange::check_size(const Message& message, size_t json_bytes) const {
  const size_t limit = limits().message_bytes_max();
  if (json_bytes <= limit || message.ByteSizeLong() <= limit) return {};
  return fail(connection_.too_large(message.ByteSizeLong()));
}

void JsonExchange::on_stall() {
  stalled_ = true;
  stop_awaiting_body();
}

void JsonExchange::limit_draining(IoThread::Clock::time_point now) {
  if (!awaits_body_ || now < drain_deadline_) return;
  stop_awaiting_body();
  connection_.reset_if_answered(call_);
}

void JsonExchange::stop_awaiting_body() {
  awaits_body_ = false;
  if (!head_.empty()) flush_head();
}

// --- Responses

void JsonExchange::submit_head(HeadOptions options) {
  const std::string more = std::string(options.more).append(streaming_ ? kStreamHeader : "");
  options.more = more;
  options.allow_origin = allowed_origin(connection_.io().shared().options, request_);
  connection_.io().responses().head(head_, options);
  status_ = options.status;
  if (status_ == http_status(Code::kOk) || !drains_body()) flush_head();
}

// Converts the HTTP/1.1 header lines, so that both protocols send the same fields.
void JsonExchange::flush_head() {
  const std::string text = std::exchange(head_, {});
  const std::string status = std::to_string(status_);
  std::vector<nghttp2_nv> fields = {header(":status", status)};
  for (std::string_view rest = text; !rest.empty();) {
    const std::string_view line = rest.substr(0, rest.find("\r\n"));
    rest.remove_prefix(std::min(rest.size(), line.size() + 2));
    // nghttp2 converts the names to lower case.
    if (const size_t colon = line.find(": "); colon != std::string_view::npos) {
      fields.push_back(header(line.substr(0, colon), line.substr(colon + 2)));
    }
  }
  connection_.submit_head(call_, fields.data(), fields.size(), /*last=*/false);
}

std::string JsonExchange::respond(PlainResponse response) {
  const std::string lines = header_lines(response);
  submit_head({.status = response.status,
               .content_type = response.content_type,
               .more = lines,
               .length = response.body.size()});
  return request_.method == "HEAD" ? std::string() : std::move(response.body);
}

std::string JsonExchange::finish(const Status& outcome, bool within_message) {
  drain_deadline_ = IoThread::Clock::now() + limits().body_progress_period;
  if (stalled_) return respond({.status = 408, .body = "408 Request Timeout"});
  if (outcome) {
    if (status_ == 0) submit_head({});
    return {};
  }
  truncated_ = within_message || (status_ != 0 && !streaming_);
  if (truncated_) return {};
  const Error& error = outcome.error();
  const std::string lines = error_headers(error);
  if (status_ == 0) submit_head({.status = http_status(error.code), .content_type = kJsonType, .more = lines});
  if (streaming_) return stream_error_line(error);
  std::string body;
  if (request_.method != "HEAD") json::append_error(body, error);
  return body;
}

}  // namespace http
