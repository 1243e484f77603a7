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
  enum class Evidence : std::uint8_t {
    kNone,
    kHealthy,
    kFailed,
    kSilent,  // since the attempt was sent
  };

  // How the request is repeated, if nothing can have happened or its effect allows it. The retry budget is for members
  // that respond. Where none is reached, the back-off is enough.
  enum class Retry : std::uint8_t {
    kNever,
    kAfterLogin,  // once; the member does not know the token
    kBudgeted,
    kFreeElsewhere,  // the member went away, which must not cost the calls that another can serve
    kFree,
  };

  Error error;
  Evidence evidence = Evidence::kNone;
  Retry retry = Retry::kNever;
  bool may_have_happened = false;
};

AttemptFailure classify_failure(Core& core, std::size_t member, const Request& request, const CallPolicy& policy,
                                const HttpReply& reply);

Error expired_before_sending();
Error connect_timeout(Core& core, std::size_t member);
Error login_timeout(Core& core, std::size_t member);
Error identity_timeout(Core& core);  // of a write that waited for another call's registration, or for earlier writes

}  // namespace conclave::inline v1::internal
