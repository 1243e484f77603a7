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
                   .batchable = write.batchable && ticket.json.size() <= kBatchedIdentityBytesMax};
  std::string& body = envelope.body;
  body.reserve(kFieldBytes + ticket.json.size() + write.body.size());
  body.append(kIdentityField).append(ticket.json).append(R"(,"request_)").append(write.method.operation);
  body.append(R"(":)").append(write.body).push_back('}');
  return envelope;
}

std::string renewed_body(const Request& request, const Identity& identity) {
  std::string body = request.body;
  if (request.method.name() != method::kOnceWrite.name()) return body;
  const std::size_t size = body.find('}') + 1 - kIdentityField.size();
  const Json sent = Json::parse_response(body.substr(kIdentityField.size(), size)).value_or(Json());
  if (const auto ticket = identity.renew(sent["client"].text(), sent["sequence"].unsigned_integer()))
    body.replace(kIdentityField.size(), size, ticket->json);
  return body;
}

Request abandon_request(const Ticket& ticket) {
  return {.method = method::kAbandon, .body = std::string(kIdentityField) + ticket.json + '}'};
}

Result<Verdict> open_envelope(Json envelope, const Ticket& ticket) {
  const Json& identity = envelope["identity"];
  const std::string& client = identity["client"].text();
  if (identity["sequence"].unsigned_integer() != ticket.sequence || client.empty() ||
      ticket.json.find(client) == std::string::npos)
    return fail(Code::kInternal, "the response belongs to another write", Outcome::kMayHaveHappened);
  Verdict verdict{.response = std::nullopt, .incomplete = envelope["incomplete"].boolean()};
  for (const auto& [name, member] : envelope.members()) {
    if (name.starts_with("response_")) verdict.response = envelope.take(name).set("header", envelope.take("header"));
  }
  return verdict;
}

}  // namespace conclave::inline v1::internal
