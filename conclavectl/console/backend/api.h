// What the JSON routes have in common. console/web/src/api/types.ts describes each route.
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <map>
#include <nlohmann/json.hpp>
#include <optional>
#include <stdexcept>
#include <string>
#include <string_view>
#include <vector>

#include "conclave/client.h"
#include "serve/http_server.h"

namespace console {

using HttpRequest = serve::HttpRequest;
using HttpResponse = serve::HttpResponse;

using Json = nlohmann::ordered_json;

enum class HttpStatus : std::uint16_t {
  kBadRequest = 400,
  kUnauthorized = 401,
  kForbidden = 403,
  kNotFound = 404,
  kMethodNotAllowed = 405,
  kConflict = 409,
  kTooLarge = 413,
  kTooManyRequests = 429,
  kInternalError = 500,
  kUnavailable = 503,
  kOutcomeUnknown = 504,
};

// A route fails by throwing this, or conclave::Exception through Result::or_throw().
class ApiError : public std::runtime_error {
 public:
  ApiError(HttpStatus status, const std::string& message) : std::runtime_error(message), status_(status) {}
  explicit ApiError(const conclave::Error& error);
  HttpStatus status() const { return status_; }

 private:
  HttpStatus status_;
};

// The query of a GET request or the JSON body of a POST request. A missing or malformed parameter throws ApiError.
class Parameters {
 public:
  static Parameters of_query(const serve::Fields& query);
  static Parameters of_body(const std::string& body);

  bool has(const std::string& name) const { return values_.contains(name) && !values_[name].is_null(); }
  const nlohmann::json& json(const std::string& name) const;
  bool flag(const std::string& name) const { return has(name) && json(name).get<bool>(); }
  std::string text(const std::string& name) const;
  std::string key(const std::string& name) const;       // the bytes of an EncodedKey
  std::int64_t integer(const std::string& name) const;  // not negative
  std::int64_t integer(const std::string& name, std::int64_t fallback) const;

 private:
  Parameters(nlohmann::json values, bool from_query) : values_(std::move(values)), from_query_(from_query) {}
  nlohmann::json values_;  // not Json, whose objects take quadratic time to fill
  bool from_query_;
};

// One request, with a client that has the permissions of the request's user.
struct Call {
  const conclave::Client& client;
  const std::string& user;  // empty without authentication
  const Parameters& parameters;
};

enum class RouteKind : std::uint8_t {
  kRead,   // GET
  kCheck,  // a POST that changes nothing
  kWrite,  // a POST that a read-only console refuses
};

struct Route {
  std::string path;
  RouteKind kind;
  std::function<Json(const Call&)> run;
};

std::vector<Route> service_routes(const std::string& registry_prefix);
std::vector<Route> lock_routes(std::vector<std::string> default_prefixes);
std::vector<Route> key_routes();
std::vector<Route> lease_routes();
std::vector<Route> config_routes();
// Returns the response of /api/usage within a bounded time.
using UsageScanner = std::function<Json(const conclave::Client&, const std::string& prefix, std::int64_t depth)>;
std::vector<Route> usage_routes(UsageScanner scan);

std::string encode_key(std::string_view bytes);
std::string lease_text(conclave::LeaseId lease);
std::int64_t unix_millis(std::chrono::system_clock::time_point time);
// Unguessable hexadecimal text, for session IDs and CSP nonces.
std::string random_token();

}  // namespace console
