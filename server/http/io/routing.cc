#include "http/io/routing.h"

#include "http/io/response.h"
#include "http/json/json_write.h"
#include "http/wire/access.h"
#include "http/wire/path.h"

namespace http {
namespace {

constexpr std::string_view kGateway = "/v3/";
constexpr std::string_view kOldGateway = "/v3beta/";

std::string html_escape(std::string_view text) {
  std::string out;
  for (const char c : text) {
    switch (c) {
      case '&':
        out += "&amp;";
        break;
      case '<':
        out += "&lt;";
        break;
      case '>':
        out += "&gt;";
        break;
      case '"':
        out += "&#34;";
        break;
      case '\'':
        out += "&#39;";
        break;
      default:
        out += c;
    }
  }
  return out;
}

bool plain_target(std::string_view target) {
  return target.starts_with('/') && target.find_first_of("%?") == std::string_view::npos;
}

Route text_refusal(int status, std::string text) {
  PlainResponse response{.status = status, .body = std::move(text)};
  if (status == 405) response.headers.emplace_back("Allow", "GET");
  response.headers.emplace_back("X-Content-Type-Options", "nosniff");
  return {.response = std::move(response)};
}

Route json_refusal(const Error& error) {
  PlainResponse response{.status = http_status(error.code), .content_type = std::string(kJsonType), .body = {}};
  json::append_error(response.body, error);
  return {.response = std::move(response)};
}

Route redirect(const std::string& method, const std::string& path, const std::string& query) {
  PlainResponse response{.status = 307, .content_type = {}, .body = {}};
  response.headers.emplace_back("Location", query.empty() ? path : path + "?" + query);
  if (method == "GET" || method == "HEAD") {
    response.content_type = "text/html; charset=utf-8";
    response.body = "<a href=\"" + html_escape(path) + "\">Temporary Redirect</a>.\n\n";
  }
  return {.response = std::move(response)};
}

Route route_path(const Router& router, const std::string& method, std::string path, std::string query) {
  if (path.starts_with(kOldGateway)) path.replace(0, kOldGateway.size(), kGateway);
  if (path == "/v3" || path.find("//") != std::string::npos || path.find("/.") != std::string::npos) {
    std::string clean = clean_path(path);
    if (clean == "/v3") clean += '/';
    if (clean != path) return redirect(method, percent_encode_path(clean), query);
  }
  const Router::Endpoint* const endpoint = router.find_path(path);
  if (path.starts_with(kGateway)) {
    if (endpoint == nullptr) return json_refusal({Code::kNotFound, "Not Found"});
    if (method != "POST") return json_refusal({Code::kUnimplemented, "Method Not Allowed"});
  } else {
    if (endpoint == nullptr) return text_refusal(404, "404 page not found\n");
    if (endpoint->plain->get_only && method != "GET") return text_refusal(405, "Method Not Allowed\n");
  }
  return {.endpoint = endpoint, .query = std::move(query)};
}

}  // namespace

Route route_request(const Router& router, const ServerOptions& options, const RouteRequest& request, bool secure) {
  if (!secure && !host_allowed(options.host_whitelist, request.host))
    return text_refusal(421, host_refusal(request.host));
  if (is_from_refused_origin(options, request)) {
    return text_refusal(403, "request refused: its origin is not listed in --cors\n");
  }
  if (request.method == "OPTIONS") return {.response = PlainResponse{.content_type = {}, .body = {}}};
  if (plain_target(request.target)) return route_path(router, request.method, request.target, {});
  auto target = parse_target(request.target);
  if (!target) return {.response = PlainResponse{.status = 400, .body = "400 Bad Request"}};
  return route_path(router, request.method, std::move(target->path), std::move(target->query));
}

// jetcd repeats no write after a status, but grpc-java repeats a call whose stream was refused.
bool needs_transport_error(std::string_view user_agent) {
  return user_agent.starts_with("Patroni/") || user_agent.contains("grpc-java");
}

bool is_from_unlisted_origin(const ServerOptions& options, const RouteRequest& request) {
  return !request.origin.empty() && !origin_listed(options.cors_origins, request.origin);
}

bool is_from_refused_origin(const ServerOptions& options, const RouteRequest& request) {
  return is_from_unlisted_origin(options, request) && !allows_all(options.cors_origins);
}

std::string_view allowed_origin(const ServerOptions& options, const RouteRequest& request) {
  if (allows_all(options.cors_origins)) return "*";
  return origin_listed(options.cors_origins, request.origin) ? std::string_view(request.origin) : std::string_view();
}

}  // namespace http
