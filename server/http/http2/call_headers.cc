#include "http/http2/call_headers.h"

#include <charconv>

#include "http/http2/http2_headers.h"
#include "http/wire/limits.h"

namespace http {
namespace {

// An invalid value yields a length that no body has.
uint64_t parse_content_length(std::string_view text) {
  uint64_t length = 0;
  const auto [stop, error] = std::from_chars(text.data(), text.data() + text.size(), length);
  return error == std::errc() && stop == text.data() + text.size() ? length : UINT64_MAX;
}

}  // namespace

bool CallHeaders::add(const Router& router, std::string_view name, std::string_view value) {
  constexpr size_t kOverhead = 32;  // of each, as RFC 9113 counts
  bytes_ += name.size() + value.size() + kOverhead;
  if (bytes_ > kHeadBytesMax) return false;
  if (name == ":path") {
    grpc_method = router.find_name(value);
    if (grpc_method == nullptr) route.target = value;
  } else if (name == ":method") {
    route.method = value;
  } else if (name == ":authority" || (name == "host" && route.host.empty())) {
    route.host = value;
  } else if (name == "content-length") {
    content_length = parse_content_length(value);
  } else if (name == "origin") {
    route.origin = value;
  } else if (name == "content-type") {
    is_grpc = value.starts_with(kGrpcType) &&
              (value.size() == kGrpcType.size() || value[kGrpcType.size()] == '+' || value[kGrpcType.size()] == ';');
  } else if (name == "user-agent") {
    needs_transport_error = http::needs_transport_error(value);
  } else if (name == "grpc-timeout") {
    timeout = value;
  } else if (name == "grpc-encoding") {
    gzip = value == "gzip";
    if (!gzip && value != "identity") unsupported_encoding = value;
  } else if (name == "hasleader" || name == "grpc-metadata-hasleader") {
    needs_leader = value == "true";
  } else if (name == "token" || name == "grpc-metadata-token" || (name == "authorization" && token.empty())) {
    if (value.starts_with("Bearer ")) value.remove_prefix(7);
    token = value;
  }
  return true;
}

}  // namespace http
