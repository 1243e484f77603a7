#include "client/identity/registration.h"

#include <utility>

namespace conclave::inline v1::internal {

// A proxy's response to a route that it lacks looks like its response during an outage. It means the former if it
// persists while status requests succeed. Closing the connection is such a response too, but a weaker sign.
Task<Result<std::optional<std::string>>> request_id(const SendRequest& send) {
  constexpr int kProxyRefusalsMax = 3;
  constexpr int kLostConnectionsMax = 12;
  const std::optional<std::string> none;
  for (int refusals = 1;; ++refusals) {
    auto reply = co_await send(registration_request());
    if (reply) co_return registered_id(reply->json);
    const ErrorDetail& detail = reply.error().detail;
    const bool lost = detail.http_status == 0 && reply.error().outcome == Outcome::kMayHaveHappened;
    if (!lost && detail.http_status == 0) {
      if (detail.cause == ErrorCause::kNoSuchRoute) co_return none;
      co_return fail(std::move(reply.error()));
    }
    if (refusals >= (lost ? kLostConnectionsMax : kProxyRefusalsMax)) co_return none;
    Request status_request{.method = method::kStatus, .body = "{}"};
    auto status = co_await send(std::move(status_request));
    if (!status) co_return fail(std::move(status.error()));
  }
}

}  // namespace conclave::inline v1::internal
