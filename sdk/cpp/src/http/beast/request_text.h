// The bytes of an HTTP/1.1 request.
#pragma once

#include <string>
#include <string_view>

#include "http/exchange.h"

namespace conclave::inline v1::internal {

// The headers and the first part of the body.
std::string request_text(const HttpExchange& exchange, const std::string& authority);
// A later part of the body: a chunk if the request is open-ended.
std::string body_piece(const StreamRequest& request, std::string_view bytes);

}  // namespace conclave::inline v1::internal
