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

// The response to either of these two.
struct Verdict {
  std::optional<Json> response;  // as etcd's route would return it; nothing if the write is barred
  bool incomplete = false;
};
// kInternal if the response does not echo the ticket.
Result<Verdict> open_envelope(Json envelope, const Ticket& ticket);

}  // namespace conclave::inline v1::internal
