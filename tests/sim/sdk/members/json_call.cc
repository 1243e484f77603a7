#include "sim/sdk/members/json_call.h"

#include <utility>

#include "http/io/response.h"
#include "http/json/json_write.h"
#include "member/runtime/options.h"

namespace sim::sdk {

namespace {
constexpr int kOk = 200;
}

void JsonCall::receive(std::string_view body, bool last) {
  if (over()) return;
  body_ += body;
  body_ended_ = last;
  wake();
}

void JsonCall::hang_up() {
  respond_ = nullptr;
  if (handler_) handler_->on_cancel();
  handler_.reset();
}

void JsonCall::reset() {
  emit(0, {}, ResponsePart::End::kReset);
  hang_up();
}

void JsonCall::emit(int status, std::string bytes, ResponsePart::End end) {
  if (over()) return;
  const bool first = !std::exchange(head_sent_, true);
  const bool is_stream = endpoint_ != nullptr && endpoint_->stream != nullptr;
  if (first && is_stream && status == kOk && head_.wants_heartbeats) bytes.insert(0, "\n");
  respond_(
      {.status = first ? status : 0, .duplex = is_stream && head_.wants_duplex, .bytes = std::move(bytes), .end = end});
  if (end != ResponsePart::End::kNotYet) respond_ = nullptr;
}

http::CallInfo JsonCall::info() const {
  return {.token = head_.token, .peer = std::make_shared<http::Peer>(), .deadline = {}};
}

void JsonCall::pump() {
  if (!std::exchange(woken_, false) || over()) return;
  if (endpoint_->stream != nullptr) return run_stream();
  if (!body_ended_ || std::exchange(started_, true)) return;
  if (endpoint_->plain != nullptr) return run_plain();
  run_unary();
}

void JsonCall::run_plain() {
  endpoint_->plain->handler({"GET", head_.path, head_.query}, http::PlainReply(shared_from_this(), 0));
}

void JsonCall::answer_plain(uint64_t, http::PlainResponse response) {
  emit(response.status, std::move(response.body), ResponsePart::End::kComplete);
}

void JsonCall::run_unary() {
  http::MessagePtr request(endpoint_->unary->request->New());
  if (const Status parsed = http::json::parse(body_, *request); !parsed) return refuse(parsed.error());
  endpoint_->unary->handler({std::move(request), info(), http::Reply(shared_from_this(), 0)});
}

void JsonCall::answer(uint64_t call, http::Answer answer) {
  if (answer) return answer_now(call, **answer);
  if (head_sent_) return reset();
  std::string body;
  http::json::append_error(body, answer.error());
  emit(http::http_status(answer.error().code), std::move(body), ResponsePart::End::kComplete);
}

void JsonCall::answer_now(uint64_t, const http::Message& response) {
  std::string body;
  http::json::append(body, response);
  emit(kOk, std::move(body), ResponsePart::End::kComplete);
}

void JsonCall::answer_part(uint64_t, std::shared_ptr<const http::Encoded> part, bool last) {
  emit(kOk, part->bytes, last ? ResponsePart::End::kComplete : ResponsePart::End::kNotYet);
}

void JsonCall::run_stream() {
  if (!std::exchange(started_, true)) {
    auto opened = endpoint_->stream->open({shared_from_this(), info()});
    if (!opened) return end_stream(fail(opened.error()));
    handler_ = std::move(*opened);
  }
  deliver_messages();
  handler_->pull(*this);
  if (outcome_) end_stream(*outcome_);
}

void JsonCall::deliver_messages() {
  while (!half_closed_ && !outcome_ && handler_->may_receive()) {
    const auto found = scanner_.scan(body_);
    if (found == http::json::Scanner::Found::kMore && !body_ended_) return;
    http::MessagePtr message(endpoint_->stream->request->New());
    if (found != http::json::Scanner::Found::kObject ||
        !http::json::parse(std::string_view(body_).substr(scanner_.begin(), scanner_.size()), *message)) {
      half_closed_ = true;
      return handler_->on_half_close();
    }
    body_.erase(0, scanner_.end());
    scanner_.reset();
    handler_->on_message(std::move(message));
    handler_->pull(*this);
  }
}

void JsonCall::send(const http::Message& response) {
  std::string line;
  http::json::append_result(line, response);
  if (!aborted_) emit(kOk, std::move(line), ResponsePart::End::kNotYet);
}

void JsonCall::send(const std::shared_ptr<const http::Encoded>& response) {
  if (!aborted_) emit(kOk, response->bytes, ResponsePart::End::kNotYet);
}

void JsonCall::finish(Status status) {
  if (!outcome_) outcome_ = std::move(status);
  wake();
}

void JsonCall::abort(Error error) {
  if (!std::exchange(aborted_, true)) outcome_ = Status(fail(std::move(error)));
  wake();
}

void JsonCall::end_stream(const Status& outcome) {
  emit(outcome ? kOk : http::http_status(outcome.error().code),
       outcome ? std::string() : http::stream_error_line(outcome.error()), ResponsePart::End::kComplete);
  handler_.reset();
}

void JsonCall::sweep(Time now, bool leaderless) {
  if (handler_ == nullptr) return;
  if (head_.needs_leader && leaderless) {
    handler_->on_cancel();
    return end_stream(fail(member::no_leader_error()));
  }
  if (!head_.wants_heartbeats || !head_sent_ || now < next_heartbeat_) return;
  next_heartbeat_ = now + std::chrono::seconds(1);
  emit(kOk, "\n", ResponsePart::End::kNotYet);
}

}  // namespace sim::sdk
