// Translates the cipher suite names of --cipher-suites, which are Go's, for OpenSSL.
#pragma once

#include <string>
#include <vector>

#include "base/result.h"

namespace http {

// Returns OpenSSL's cipher list for TLS 1.2; no names select the default. As in Go, TLS 1.3 suites are accepted and
// always enabled, so the list is empty if only those are named.
Result<std::string> openssl_cipher_list(const std::vector<std::string>& names);

}  // namespace http
