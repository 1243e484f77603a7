#include "client/calls/attempt_failure.h"

#include <utility>

#include "client/calls/proxy_reply.h"
#include "client/core.h"
#include "client/login.h"
#include "codec/codec.h"

namespace conclave::inline v1::internal {

namespace {

using Evidence = AttemptFailure::Evidence;
using Retry = AttemptFailure::Retry;

// A port that has explained its refusal would refuse again, and a write in flight at the deadline is uncertain.
AttemptFailure transport_failure(Error error, const Request& request, const HttpReply& reply) {
  Retry retry = reply.sent ? Retry::kFreeElsewhere : Retry::kFree;
  if (reply.wrong_scheme && (request.effect == Effect::kOnce || request.method.identified)) retry = Retry::kNever;
  if (reply.sent && !reply.wrong_scheme && request.method.name() == method::kRegister.name()) {
    error.outcome = Outcome::kMayHaveHappened;
    return {.error = std::move(error)};  // see request_id()
  }
  return {.error = std::move(error), .evidence = Evidence::kFailed, .retry = retry, .may_have_happened = reply.sent};
}

// A background unlock has no caller to report to, and giving up would leave the lock taken while its session lives.
AttemptFailure proxy_failure(Error error, bool insists) {
  const bool member_failed = error.code != Code::kInvalidArgument;
  const bool forwarded = error.outcome != Outcome::kNeverWorks;
  return {.error = std::move(error),
          .evidence = member_failed ? Evidence::kFailed : Evidence::kNone,
          .retry = forwarded || (insists && member_failed) ? Retry::kBudgeted : Retry::kNever,
          .may_have_happened = forwarded};
}

// Not Found, Method Not Allowed and Not Implemented: from etcd 3.4, or a proxy that forwards only the routes it knows.
bool lacks_route(int status) { return status == 404 || status == 405 || status == 501; }

// A response that was not `sent` is the error of a failed login.
AttemptFailure member_failure(Error error, bool sent) {
  const Code code = error.code;
  const bool refused = error.detail.cause == ErrorCause::kMemberCannotServe;  // before any proposal
  const bool transient = code == Code::kUnavailable || code == Code::kDeadlineExceeded;
  AttemptFailure failure{.error = std::move(error), .evidence = sent ? Evidence::kHealthy : Evidence::kNone};
  if (transient) failure.evidence = Evidence::kFailed;
  if (refused || transient) failure.retry = refused && transient ? Retry::kFree : Retry::kBudgeted;
  failure.may_have_happened =
      !refused && (transient || code == Code::kUnknown || code == Code::kInternal || code == Code::kCancelled);
  return failure;
}

}  // namespace

AttemptFailure classify_failure(Core& core, std::size_t member, const Request& request, bool insists,
                                const HttpReply& reply) {
  const std::string endpoint = core.endpoints().url(member);
  if (reply.status == 0 || !reply.failure.empty())
    return transport_failure(transport_error(core.endpoints().with_dns_problem(member, reply.failure), endpoint),
                             request, reply);
  const auto parsed = Json::parse(reply.body);
  const auto from_member = parsed ? decode_error(*parsed) : std::nullopt;
  Error error = from_member ? *from_member : proxy_error(reply.status, reply.body);
  error.endpoint = endpoint;
  if (!from_member && request.method.optional && lacks_route(reply.status)) {
    error.detail.cause = ErrorCause::kNoSuchRoute;
    return {.error = std::move(error)};
  }
  if (!from_member && request.method.name() == method::kRegister.name())
    return {.error = std::move(error)};  // see request_id()
  return from_member ? member_failure(std::move(error), reply.sent) : proxy_failure(std::move(error), insists);
}

AttemptFailure foreign_response(Core& core, std::size_t member) {
  const std::string url = core.endpoints().url(member);
  core.log(LogLevel::kError, url + " belongs to another cluster; skipping this endpoint");
  const Error error{.code = Code::kUnavailable, .message = "the member belongs to another cluster", .endpoint = url};
  core.endpoints().bad(member, error.message);
  return {.error = error, .retry = Retry::kBudgeted, .may_have_happened = true};
}

// Probes decide whether the member has failed.
AttemptFailure aborted_attempt(Core& core, std::size_t member, TimePoint since, bool unsent) {
  if (unsent) return {.error = unsent_timeout(core, member, since), .retry = Retry::kFree};
  return {
      .error = {.code = Code::kUnavailable, .message = kStoppedResponding, .endpoint = core.endpoints().url(member)},
      .retry = Retry::kFreeElsewhere,
      .may_have_happened = true};
}

Error response_timeout(Core& core, std::size_t member) {
  return {.code = Code::kDeadlineExceeded,
          .message = "timed out waiting for a response",
          .endpoint = core.endpoints().url(member)};
}

Error expired_before_sending() {
  return {.code = Code::kDeadlineExceeded, .message = "the deadline expired before the request was sent"};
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

// A wait can send a request just before its deadline, and a busy client queues its requests. Neither is an outage.
Error unsent_timeout(Core& core, std::size_t member, TimePoint since) {
  const Endpoints& endpoints = core.endpoints();
  const bool silent = endpoints.heard_at() < since && BootClock::now() - since >= core.tuning().call_quiet;
  if (silent || !endpoints.connected() || (endpoints.failing() & endpoint_bit(member)) != 0)
    return connect_timeout(core, member);
  Error error = expired_before_sending();
  error.endpoint = endpoints.url(member);
  return error;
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

Error identity_timeout(Core& core) {
  const Endpoints& endpoints = core.endpoints();
  for (const std::size_t member : endpoint_indexes(endpoints.failing()))
    if (endpoints.last_error(member)) return connect_timeout(core, member);
  return {.code = Code::kDeadlineExceeded, .message = "timed out waiting for earlier requests; the write was not sent"};
}

}  // namespace conclave::inline v1::internal
