// The messages of exactly-once writes.
#pragma once

#include <functional>
#include <optional>
#include <string>

#include "client/calls/request.h"
#include "client/identity/identity.h"
#include "runtime/task.h"

namespace conclave::inline v1::internal {

using SendRequest = std::function<Task<Result<Reply>>(Request)>;

Request registration_request();
// The ID in its response. Nothing unless that is base64, because it is put into requests unescaped.
std::optional<std::string> registered_id(const Json& response);

Request enclose(const Request& write, const Ticket& ticket);
// The body for another attempt. An envelope gets the current floor, since a member may have refused the earlier one.
std::string renewed_body(const Request& request, const Identity& identity);
Request abandon_request(const Ticket& ticket);

// Checks the response to either of these two. Returns whether the write was applied; otherwise it is barred. Moves the
// error out of `reply`, or fails with kInternal if the response does not echo the ticket.
Result<bool> was_applied(Result<Reply>& reply, const Ticket& ticket);

}  // namespace conclave::inline v1::internal
