#include "console/backend/console.h"

#include <algorithm>
#include <utility>

#include "console/backend/assets.h"
#include "console/backend/origin_policy.h"

namespace console {
namespace {

constexpr std::size_t kLoggedBytesMax = 200;
constexpr std::size_t kBodyBytesMax = std::size_t{8} << 20U;

std::vector<Route> all_routes(const ConsoleOptions& options) {
  std::vector<Route> routes;
  for (const auto& group : {service_routes(options.registry_prefix), lock_routes(options.lock_prefixes), key_routes(),
                            lease_routes(), config_routes(), usage_routes(options.scan_usage)})
    routes.insert(routes.end(), group.begin(), group.end());
  return routes;
}

std::string json_text(const Json& value) { return value.dump(-1, ' ', false, Json::error_handler_t::replace); }

HttpResponse json_response(const Json& value) {
  return {.headers = {{"Content-Type", "application/json"}, {"Cache-Control", "no-store"}}, .body = json_text(value)};
}

HttpResponse error_response(const ApiError& error) {
  HttpResponse response = json_response({{"error", error.what()}});
  response.status = static_cast<unsigned>(error.status());
  return response;
}

// Browsers share cookies between the ports of a host, so each console needs its own name.
std::string cookie_name(const HttpRequest& request) {
  const std::string host = request.header("host");
  return "conclave_session_" + host.substr(host.find_last_not_of("0123456789") + 1);
}

std::string session_id(const HttpRequest& request) {
  const auto found = request.cookies.find(cookie_name(request));
  return found == request.cookies.end() ? "" : found->second;
}

// Without a Path, the cookie applies to the directory of the login route, wherever a proxy has mounted it.
HttpResponse with_cookie(HttpResponse response, const HttpRequest& request, const std::string& id) {
  response.headers.emplace_back("Set-Cookie", cookie_name(request) + "=" + id + "; HttpOnly; SameSite=Strict" +
                                                  (request.header("origin").starts_with("https:") ? "; Secure" : "") +
                                                  (id.empty() ? "; Max-Age=0" : ""));
  return response;
}

void require_method(const HttpRequest& request, const std::string& method) {
  if (request.method == method || (request.method == "HEAD" && method == "GET")) return;
  throw ApiError(HttpStatus::kMethodNotAllowed, "this path only accepts " + method);
}

// The log gets only the kind of a failure, because its message may quote a value.
std::string failure_kind(const std::exception& error) {
  if (const auto* from_sdk = dynamic_cast<const conclave::Exception*>(&error)) {
    const conclave::Error& cause = from_sdk->error();
    if (ApiError(cause).status() == HttpStatus::kUnauthorized) return "authentication failed";
    return (cause.outcome == conclave::Outcome::kMayHaveHappened ? "outcome unknown: " : "failed: ") +
           std::string(to_string(cause.code));
  }
  const auto* own = dynamic_cast<const ApiError*>(&error);
  return own == nullptr ? "failed" : "failed: HTTP status " + std::to_string(static_cast<unsigned>(own->status()));
}

// Names what a change applied to. Values stay out of the log.
std::string describe_change(const Route& route, const Call& call) {
  std::string line = route.path + " by " + (call.user.empty() ? "an anonymous user" : json_text(call.user));
  for (const char* name : {"prefix", "number", "key", "service", "id"}) {
    if (call.parameters.has(name))
      line += std::string(" ") + name + "=" + call.parameters.json(name).dump().substr(0, kLoggedBytesMax);
  }
  return line;
}

}  // namespace

bool is_available() { return !embedded_files().empty(); }

Console::Console(ConsoleOptions options)
    : options_(std::move(options)),
      routes_(all_routes(options_)),
      sessions_(options_.client, options_.open_overview),
      server_(options_.listen,
              {.blocks = true,
               .connections_max = 256,
               .header_bytes_max = std::size_t{128} << 10U,
               .body_bytes_max = kBodyBytesMax,
               .idle_max = std::chrono::seconds(30),
               .handle = [this](const serve::Exchange& exchange) { exchange.respond(handle(exchange.request())); },
               .admit_large_body = [this](const HttpRequest& request) { admit_large_body(request); }}) {}

void Console::admit_large_body(const HttpRequest& request) {
  check_host(request, options_.allowed_hosts);
  check_origin(request, uses_tls());
  const auto route = std::ranges::find(routes_, request.path, &Route::path);
  if (route == routes_.end() || route->kind == RouteKind::kRead)
    throw ApiError(HttpStatus::kTooLarge,
                   "the request exceeds " + std::to_string(serve::kSmallBodyBytesMax >> 10U) + " KiB");
  sessions_.authorize(session_id(request));
}

HttpResponse Console::handle(const HttpRequest& request) {
  HttpResponse response;
  std::string nonce;
  try {
    if (request.refusal) std::rethrow_exception(request.refusal);
    check_host(request, options_.allowed_hosts);
    if (request.path.starts_with("/api/")) {
      response = handle_api(request);
    } else {
      require_method(request, "GET");
      nonce = random_token();
      response = serve_asset(request.path, nonce);
    }
  } catch (const ApiError& error) {
    response = error_response(error);
  } catch (const conclave::Exception& error) {
    response = error_response(ApiError(error.error()));
  } catch (const Json::exception& error) {
    response = error_response({HttpStatus::kBadRequest, std::string("malformed request: ") + error.what()});
  } catch (const std::exception& error) {
    options_.log(json_text(request.path.substr(0, kLoggedBytesMax)) + ": internal error");
    response = error_response({HttpStatus::kInternalError, error.what()});
  }
  add_security_headers(response, nonce);
  return response;
}

HttpResponse Console::handle_api(const HttpRequest& request) {
  check_origin(request, uses_tls());
  if (request.body_too_large)
    throw ApiError(HttpStatus::kTooLarge, "the request exceeds " + std::to_string(kBodyBytesMax >> 20U) + " MiB");
  const Parameters parameters =
      request.method == "POST" ? Parameters::of_body(request.body) : Parameters::of_query(request.query);
  if (request.path == "/api/login") return log_in(request, parameters);
  if (request.path == "/api/logout") {
    require_method(request, "POST");
    sessions_.log_out(session_id(request));
    return with_cookie(json_response(Json::object()), request, "");
  }
  if (request.path == "/api/session") {
    require_method(request, "GET");
    const auto user = sessions_.user_of(session_id(request));
    return describe_session(user.value_or(""), !user);
  }
  if (request.path == "/api/overview") {
    require_method(request, "GET");
    // Confirming a session can need a quorum. The members still check the credentials of the survey's requests.
    auto session = options_.outage().is_null() ? nullptr : sessions_.find(session_id(request));
    if (!session) session = sessions_.authorize(session_id(request));
    return json_response(session->overview());
  }
  if (request.path == "/api/outage") {  // public, because a login needs a quorum
    require_method(request, "GET");
    return json_response({{"outage", options_.outage()}});
  }
  const auto route = std::ranges::find(routes_, request.path, &Route::path);
  if (route == routes_.end()) throw ApiError(HttpStatus::kNotFound, "there is no such route");
  return run_route(request, *route, parameters);
}

HttpResponse Console::run_route(const HttpRequest& request, const Route& route, const Parameters& parameters) {
  require_method(request, route.kind == RouteKind::kRead ? "GET" : "POST");
  const bool writes = route.kind == RouteKind::kWrite;
  if (writes && options_.read_only) throw ApiError(HttpStatus::kForbidden, "this console runs with --read-only");
  const auto session = sessions_.authorize(session_id(request));
  const Call call{.client = session->client, .user = session->user, .parameters = parameters};
  try {
    const Json result = route.run(call);
    if (writes) options_.log(describe_change(route, call) + ": done");
    return json_response(result);
  } catch (const std::exception& error) {
    if (writes) options_.log(describe_change(route, call) + ": " + failure_kind(error));
    throw;
  }
}

HttpResponse Console::log_in(const HttpRequest& request, const Parameters& parameters) {
  require_method(request, "POST");
  const std::string user = parameters.text("user");
  const std::string action = "login of " + json_text(user.substr(0, kLoggedBytesMax));
  try {
    const std::string id = sessions_.log_in(user, parameters.text("password"));
    sessions_.log_out(session_id(request));
    options_.log(action + ": done");
    return with_cookie(describe_session(user, false), request, id);
  } catch (const std::exception& error) {
    options_.log(action + ": " + failure_kind(error));
    throw;
  }
}

HttpResponse Console::describe_session(const std::string& user, bool login_required) const {
  return json_response({{"user", user.empty() ? Json() : Json(user)},
                        {"login_required", login_required},
                        {"read_only", options_.read_only},
                        {"version", options_.version}});
}

}  // namespace console
