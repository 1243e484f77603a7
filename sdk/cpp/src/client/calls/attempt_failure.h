// Explains why one attempt of a call failed, and what that says about the request and the member.
#pragma once

#include <cstddef>
#include <cstdint>

#include "client/calls/request.h"
#include "conclave/result.h"
#include "http/transport.h"

namespace conclave::inline v1::internal {

class Core;

struct AttemptFailure {
  // What the attempt says about its member.
  enum class Evidence : std::uint8_t { kNone, kHealthy, kFailed };

  // How the request is repeated, if nothing can have happened or its effect allows it. The retry budget is for members
  // that respond. Where none is reached, the back-off is enough.
  enum class Retry : std::uint8_t {
    kNever,
    kBudgeted,
    kFreeElsewhere,  // the member went away, which must not cost the calls that another can serve
    kFree,
  };

  Error error;
  Evidence evidence = Evidence::kNone;
  Retry retry = Retry::kNever;
  bool may_have_happened = false;
};

// `insists`: see RetryPolicy.
AttemptFailure classify_failure(Core& core, std::size_t member, const Request& request, bool insists,
                                const HttpReply& reply);
// A response from another cluster. Logs it and marks the member as failed.
AttemptFailure foreign_response(Core& core, std::size_t member);
AttemptFailure aborted_attempt(Core& core, std::size_t member, TimePoint since, bool unsent);

Error expired_before_sending();
Error response_timeout(Core& core, std::size_t member);
Error connect_timeout(Core& core, std::size_t member);
// Of a request that has waited for a connection `since` then. kUnavailable only if the cluster seems unreachable.
Error unsent_timeout(Core& core, std::size_t member, TimePoint since);
Error login_timeout(Core& core, std::size_t member);
Error identity_timeout(Core& core);  // of a write that waited for another call's registration, or for earlier writes

}  // namespace conclave::inline v1::internal
