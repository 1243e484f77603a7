// Reads the age keys that options name. Errors throw Failure, and never quote a key.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "conclave/age.h"

namespace ctl {

// Reads a public key, "age1...". `origin` names the option in an error.
conclave::AgeRecipient parse_recipient(std::string_view text, const std::string& origin);

// Reads public keys, and files of them. `origin` names the option in an error.
std::vector<conclave::AgeRecipient> read_recipients(const std::vector<std::string>& values, const std::string& origin);

// Reads the file of --identity.
std::vector<conclave::AgeIdentity> read_identities(const std::string& path);

}  // namespace ctl
