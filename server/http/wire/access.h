// Decides which browser origins (--cors) and which Host headers (--host-whitelist) an HTTP/1.x request may carry.
// Letter case is ignored.
#pragma once

#include <span>
#include <string>
#include <string_view>

namespace http {

bool allows_all(std::span<const std::string> allowed);  // it contains "*"

// `host` is the value of the Host header. Its port is ignored. An empty list allows all hosts.
bool host_allowed(std::span<const std::string> allowed, std::string_view host);
// etcd's response body for a host that is not allowed.
std::string host_refusal(std::string_view host);

// Whether `origin` itself is listed; "*" does not count.
bool origin_listed(std::span<const std::string> allowed, std::string_view origin);

}  // namespace http
