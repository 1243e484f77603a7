#include "client/identity/registration.h"

#include <utility>

namespace conclave::inline v1::internal {

namespace {

// Succeeds if a member responds on one of etcd's routes. A proxy may forward only those for keys and leases.
Task<Result<Reply>> reach_member(const SendRequest& send) {
  Request status{.method = method::kStatus, .body = "{}"};
  status.method.optional = true;
  auto reply = co_await send(std::move(status));
  if (reply || reply.error().detail.http_status == 0) co_return reply;
  Request empty_txn{.method = method::kTxn, .body = "{}"};
  co_return co_await send(std::move(empty_txn));
}

IdResponse refused(const Error& error) { return {.id = std::nullopt, .refusal = error}; }

IdResponse id_in(const Reply& reply) {
  if (auto id = registered_id(reply.json)) return {.id = std::move(id)};
  return refused({.code = Code::kInternal, .message = "the response has no client ID", .endpoint = reply.endpoint});
}

}  // namespace

// A proxy's response to a route that it lacks looks like its response during an outage. It means the former if it
// persists while other requests succeed. Closing the connection is such a response too, but a weaker sign.
Task<Result<IdResponse>> request_id(const SendRequest& send) {
  constexpr int kProxyRefusalsMax = 4;
  constexpr int kLostConnectionsMax = 12;
  for (int refusals = 1;; ++refusals) {
    auto reply = co_await send(registration_request());
    if (reply) co_return id_in(*reply);
    const ErrorDetail& detail = reply.error().detail;
    const bool lost = detail.http_status == 0 && reply.error().outcome == Outcome::kMayHaveHappened;
    if (!lost && detail.http_status == 0) {
      if (detail.cause == ErrorCause::kNoSuchRoute || reply.error().code == Code::kUnimplemented)
        co_return refused(reply.error());
      co_return fail(std::move(reply.error()));
    }
    if (refusals >= (lost ? kLostConnectionsMax : kProxyRefusalsMax)) co_return refused(reply.error());
    if (refusals % 2 == 0) continue;  // two in a row, in case the proxy alternates with a backend that is down
    auto reached = co_await reach_member(send);
    if (!reached) co_return fail(std::move(reached.error()));
  }
}

}  // namespace conclave::inline v1::internal
