#include "client/calls/proxy_reply.h"

namespace conclave::inline v1::internal {

namespace {

constexpr std::size_t kExcerptBytesMax = 256;  // the whole message must fit into a conclave_error

Code code_of_proxy_status(int status) {
  switch (status) {
    case 401:  // Unauthorized
    case 407:  // Proxy Authentication Required
      return Code::kUnauthenticated;
    case 403:  // Forbidden
      return Code::kPermissionDenied;
    case 413:  // Content Too Large; the code is that of "etcdserver: request is too large"
      return Code::kInvalidArgument;
    default:
      return Code::kUnavailable;
  }
}

}  // namespace

Error proxy_error(int status, std::string_view body) {
  const Code code = code_of_proxy_status(status);
  return {.code = code,
          .outcome = usual_outcome(code),
          .message = "HTTP status " + std::to_string(status) + " without an etcd response, probably from a proxy: \"" +
                     printable_excerpt(body) + '"',
          .detail = {.http_status = status}};
}

std::string printable_excerpt(std::string_view text) {
  std::string line;
  for (const char c : text.substr(0, kExcerptBytesMax)) {
    if (c == ' ' || c == '\t' || c == '\r' || c == '\n') {
      if (!line.ends_with(' ')) line += ' ';
    } else {
      line += c > ' ' && c <= '~' ? c : '?';
    }
  }
  if (text.size() > kExcerptBytesMax) line += "...";
  return line;
}

}  // namespace conclave::inline v1::internal
