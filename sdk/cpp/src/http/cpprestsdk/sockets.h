// Name resolution and socket handling that the SDK takes over from cpprestsdk.
#pragma once

// Boost 1.74 uses std::exchange without including its header.
#include <utility>
// (This line keeps clang-format from reordering the includes.)
#include <boost/asio/ip/address.hpp>
#include <functional>
#include <stdexcept>
#include <string>
#include <vector>

#include "conclave/result.h"

namespace conclave::inline v1::internal {

using Address = boost::asio::ip::address;

// Calls `done` once, with at least one address or an error: at once for an IP address, otherwise on cpprestsdk's pool.
void resolve_host(const std::string& host, const std::function<void(Result<std::vector<Address>>)>& done);

// Thrown into cpprestsdk before it writes to a pooled connection that the member has closed: nothing was sent.
struct StaleConnection : std::runtime_error {
  StaleConnection() : std::runtime_error("the connection was closed while idle") {}
};

// For the native handle that cpprestsdk shows before each request. Opens a new socket close-on-exec, which cpprestsdk
// would not do. Throws StaleConnection if the member has closed an open one.
void prepare_socket(void* handle, bool tls, bool ipv6);

}  // namespace conclave::inline v1::internal
