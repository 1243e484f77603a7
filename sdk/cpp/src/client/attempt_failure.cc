#include "client/attempt_failure.h"

#include <utility>

#include "client/core.h"
#include "client/proxy_reply.h"
#include "codec/codec.h"

namespace conclave::inline v1::internal {

AttemptFailure classify_failure(Core& core, std::size_t member, const Request& request, const HttpReply& reply) {
  const std::string endpoint = core.endpoints().url(member);
  AttemptFailure failure;
  if (reply.status == 0 || !reply.failure.empty()) {
    failure.error = transport_error(core.endpoints().with_dns_problem(member, reply.failure), endpoint);
    // A port that has explained its refusal would refuse again, and a write in flight at the deadline is uncertain.
    const bool refused_by_port = reply.status == 0 && !reply.sent && !reply.body.empty();
    failure.repeat = !refused_by_port || request.effect != Effect::kOnce;
    failure.bad_member = true;
    failure.may_have_happened = reply.sent;
    failure.unsent = !reply.sent;
    failure.dead = true;
    return failure;
  }
  const auto parsed = Json::parse(reply.body);
  auto error = parsed ? decode_error(*parsed) : std::nullopt;
  if (!error) {  // from a proxy
    failure.error = proxy_error(reply.status, reply.body);
    failure.error.endpoint = endpoint;
    failure.inconclusive = true;
    failure.bad_member = failure.error.code != Code::kInvalidArgument;
    failure.may_have_happened = failure.error.outcome != Outcome::kNeverWorks;
    // A background unlock has no caller to report to, and giving up would leave the lock taken while its session lives.
    failure.repeat =
        failure.may_have_happened || (request.background && request.deadline == kNever && failure.bad_member);
    return failure;
  }
  failure.error = std::move(*error);
  failure.error.endpoint = endpoint;
  failure.inconclusive = !reply.sent;  // the error of a failed login
  failure.unknown = core.login() != nullptr && Login::concerns(failure.error);
  const bool refused = failure.error.detail.cause == ErrorCause::kMemberCannotServe;  // before any proposal
  const bool transient = failure.error.code == Code::kUnavailable || failure.error.code == Code::kDeadlineExceeded;
  failure.repeat = refused || transient;
  failure.bad_member = transient;
  failure.leaderless = refused && transient;
  failure.may_have_happened =
      !refused && (transient || failure.error.code == Code::kUnknown || failure.error.code == Code::kInternal ||
                   failure.error.code == Code::kCancelled);
  return failure;
}

// The last error often explains the timeout, but may date from an earlier phase of the outage.
Error connect_timeout(Core& core, std::size_t member) {
  const Endpoints& endpoints = core.endpoints();
  const auto last = endpoints.last_error(member);
  const std::string cause = last ? "; last error: " + last->message : "";
  return {.code = Code::kUnavailable,
          .message = endpoints.with_dns_problem(member, "timed out connecting" + cause),
          .endpoint = endpoints.url(member),
          .detail = last ? last->detail : ErrorDetail{}};
}

// The login is still retrying, so only the endpoint knows why its attempts fail.
Error login_timeout(Core& core, std::size_t member) {
  Error error = core.login()->timeout_error();
  if (const auto last = core.endpoints().last_error(member); last && error.outcome != Outcome::kNeverWorks)
    error = {.code = Code::kUnavailable, .message = "cannot log in: " + last->message, .detail = last->detail};
  error.message = core.endpoints().with_dns_problem(member, std::move(error.message));
  error.endpoint = core.endpoints().url(member);
  return error;
}

}  // namespace conclave::inline v1::internal
