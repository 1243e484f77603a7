// Explains why one attempt of a call failed, and what that says about the request and the member.
#pragma once

#include <cstddef>

#include "conclave/result.h"
#include "http/transport.h"

namespace conclave::inline v1::internal {

class Core;
struct Request;

struct AttemptFailure {
  Error error;
  bool repeat = false;      // may be repeated, if nothing can have happened or the effect allows it
  bool bad_member = false;  // others should be tried first
  bool may_have_happened = false;
  bool unsent = false;        // no member was reached
  bool dead = false;          // the member went away, or was found hanging
  bool timed_out = false;     // the client gave the attempt up
  bool leaderless = false;    // refused because the member cannot serve at present, as during a leadership transfer
  bool inconclusive = false;  // the response is no evidence of a working member
  bool unknown = false;       // the member does not know our token
};

AttemptFailure classify_failure(Core& core, std::size_t member, const Request& request, const HttpReply& reply);
Error connect_timeout(Core& core, std::size_t member);
Error login_timeout(Core& core, std::size_t member);

}  // namespace conclave::inline v1::internal
