// Reads the X25519 keys that age-keygen writes. Errors throw Failure, and never quote a key.
#pragma once

#include <string>
#include <string_view>
#include <vector>

namespace ctl::backup {

// Returns the 32 bytes of a public key, "age1...". `origin` names the option in an error.
std::string parse_recipient(std::string_view text, const std::string& origin);

// Returns the private keys of an identity file, at least one.
std::vector<std::string> read_identities(const std::string& path);

}  // namespace ctl::backup
