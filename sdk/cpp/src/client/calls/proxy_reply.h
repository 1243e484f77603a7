// HTTP responses that carry neither etcd's header nor etcd's error, and so come from a proxy or another kind of server.
#pragma once

#include <string>
#include <string_view>

#include "conclave/result.h"

namespace conclave::inline v1::internal {

// kNeverWorks for a rejection (401, 403, 407, 413), otherwise kUnavailable. The message quotes the body.
Error proxy_error(int status, std::string_view body);

// The beginning of `text` as one line of printable ASCII.
std::string printable_excerpt(std::string_view text);

}  // namespace conclave::inline v1::internal
