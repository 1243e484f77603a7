// The header fields of one HTTP/2 request that the server acts on.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "http/io/routing.h"
#include "http/router/handler.h"

namespace http {

struct CallHeaders {
  // Records one field; `router` resolves the path. Returns false once all fields together exceed kHeadBytesMax.
  bool add(const Router& router, std::string_view name, std::string_view value);

  const Router::Endpoint* grpc_method = nullptr;  // null if the path names none
  RouteRequest route;                             // has a target only without a grpc_method
  std::optional<uint64_t> content_length;
  std::optional<std::string> timeout;
  std::string token;
  std::string unsupported_encoding;
  bool is_grpc = false;  // by its content type
  bool gzip = false;
  bool needs_leader = false;
  bool needs_transport_error = false;  // by its user agent

 private:
  size_t bytes_ = 0;
};

}  // namespace http
