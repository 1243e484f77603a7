// Turns configured and advertised endpoints into the URLs that the transport accepts.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "conclave/client.h"
#include "conclave/result.h"

namespace conclave::inline v1::internal {

// Splits at commas and white space, and drops empty items.
std::vector<std::string> split_endpoint_list(std::string_view list);

// Returns `options.endpoints` as 1 to kEndpointsMax URLs with the same scheme. An endpoint without a scheme uses https
// if a TLS option is set or another endpoint uses https, and http otherwise. It is an error instead of http while
// CONCLAVE_CERT_FILE is set.
Result<std::vector<std::string>> normalize_endpoints(const ClientOptions& options);

// Returns the normalized form of a client URL in the member list that was read from the endpoint `source`. The error
// message gives the reason why the client must not use it.
Result<std::string> usable_member_url(std::string_view advertised, std::string_view source);

}  // namespace conclave::inline v1::internal
