#include "client/identity/envelope.h"

#include <string_view>
#include <utility>

namespace conclave::inline v1::internal {

namespace {
constexpr std::string_view kIdentityField = R"({"identity":)";
constexpr std::size_t kBatchedIdentityBytesMax = 1024;
}  // namespace

Request registration_request() { return {.method = method::kRegister, .body = "{}"}; }

std::optional<std::string> registered_id(const Json& response) {
  const std::string& id = response["client"].text();
  const auto bytes = base64_decode(id);
  return bytes && !id.empty() && base64_encode(*bytes) == id ? std::optional(id) : std::nullopt;
}

Request enclose(const Request& write, const Ticket& ticket) {
  constexpr std::size_t kFieldBytes = 48;
  Request envelope{.method = method::kOnceWrite,
                   .effect = Effect::kIdempotent,
                   .batchable = write.batchable && ticket.json.size() <= kBatchedIdentityBytesMax,
                   .registration = ticket.registration,
                   .sequence = ticket.sequence};
  std::string& body = envelope.body;
  body.reserve(kFieldBytes + ticket.json.size() + write.body.size());
  body.append(kIdentityField).append(ticket.json).append(R"(,"request_)").append(write.method.operation);
  body.append(R"(":)").append(write.body).push_back('}');
  return envelope;
}

std::string renewed_body(const Request& request, const Identity& identity) {
  std::string body = request.body;
  if (request.method.name() != method::kOnceWrite.name()) return body;
  if (const auto ticket = identity.renew(request.registration, request.sequence))
    body.replace(kIdentityField.size(), body.find('}') + 1 - kIdentityField.size(), ticket->json);
  return body;
}

Request abandon_request(const Ticket& ticket) {
  return {.method = method::kAbandon, .body = std::string(kIdentityField) + ticket.json + '}'};
}

Result<bool> was_applied(Result<Reply>& reply, const Ticket& ticket) {
  if (!reply) return fail(std::move(reply.error()));
  const Envelope& envelope = reply->envelope;
  if (envelope.sequence != ticket.sequence || envelope.client.empty() ||
      ticket.json.find(envelope.client) == std::string::npos)
    return fail(Code::kInternal, "the response belongs to another write", Outcome::kMayHaveHappened);
  return envelope.applied;
}

}  // namespace conclave::inline v1::internal
