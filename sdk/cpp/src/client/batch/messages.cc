#include "client/batch/messages.h"

#include "client/calls/proxy_reply.h"
#include "codec/codec.h"

namespace conclave::inline v1::internal {

void append_to_batch(std::string& batch, const char* field, std::string_view body) {
  if (batch.empty()) {
    batch = R"({"calls":[)";
  } else {
    batch.pop_back();
    batch.back() = ',';
  }
  batch.append("{\"").append(field).append("\":").append(body).append("}]}");
}

std::optional<std::vector<std::string_view>> batch_responses(const HttpReply& reply, std::size_t count) {
  const std::string first = R"({"responses":)" + std::to_string(count) + "}\n";
  std::string_view rest = reply.body;
  if (reply.status != kHttpOk || !reply.failure.empty() || !rest.starts_with(first)) return std::nullopt;
  rest.remove_prefix(first.size());
  std::vector<std::string_view> lines;
  for (std::size_t end = 0; (end = rest.find('\n')) != std::string_view::npos; rest.remove_prefix(end + 1))
    lines.push_back(rest.substr(0, end));
  if (lines.size() != count || !rest.empty()) return std::nullopt;
  return lines;
}

bool is_batch_refusal(const HttpReply& reply) {
  if (reply.status == 0 || reply.status == kHttpOk || reply.local || !reply.failure.empty()) return false;
  const auto json = Json::parse(reply.body);
  const auto error = json ? decode_error(*json) : std::nullopt;
  if (!error) return proxy_error(reply.status, reply.body).outcome == Outcome::kNeverWorks;
  return error->detail.cause == ErrorCause::kMemberCannotServe || error->detail.cause == ErrorCause::kNoSuchRoute;
}

}  // namespace conclave::inline v1::internal
