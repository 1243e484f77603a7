// The messages of exactly-once writes.
#pragma once

#include <optional>
#include <string>

#include "client/calls/request.h"
#include "client/identity/identity.h"

namespace conclave::inline v1::internal {

Request registration_request();
// The ID in its response. Nothing unless that is base64, because it is put into requests unescaped.
std::optional<std::string> registered_id(const Json& response);

Request enclose(const Request& write, const Ticket& ticket);
Request abandon_request(const Ticket& ticket);

// The response to either of these two.
struct Verdict {
  std::optional<Json> response;  // as etcd's route would return it; nothing if the write is barred
  bool incomplete = false;
};
// kInternal if the response does not echo the ticket.
Result<Verdict> open_envelope(Json envelope, const Ticket& ticket);

}  // namespace conclave::inline v1::internal
