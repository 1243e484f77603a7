// Finds the endpoint of a request that is not gRPC, and applies --host-whitelist and --cors. Shared by HTTP/1.x and
// HTTP/2.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "http/io/server_options.h"
#include "http/router/handler.h"

namespace http {

struct RouteRequest {
  std::string method;
  std::string target;
  std::string host;
  std::string origin;
};

// Has either an endpoint or a response.
struct Route {
  const Router::Endpoint* endpoint = nullptr;
  std::string query = {};
  std::optional<PlainResponse> response = {};  // a refusal, a redirect or the result of a CORS preflight
};

Route route_request(const Router& router, const ServerOptions& options, const RouteRequest& request, bool secure);

// Whether a client with this User-Agent treats every error response as final, and tries another server only if it gets
// no response.
bool needs_transport_error(std::string_view user_agent);

// A browser presents its user's certificate for any page, so such a request must not act under that name.
bool is_from_unlisted_origin(const ServerOptions& options, const RouteRequest& request);
// Omitting the CORS headers is not enough, because a browser sends a POST of plain text without a preflight request.
// An origin that matches the Host header is no exception, because DNS rebinding gives any page such an origin.
bool is_from_refused_origin(const ServerOptions& options, const RouteRequest& request);
// The value of Access-Control-Allow-Origin; empty if the response has none.
std::string_view allowed_origin(const ServerOptions& options, const RouteRequest& request);

}  // namespace http
