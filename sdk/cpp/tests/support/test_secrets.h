// Encrypted values for the key in tests/golden/secrets-1.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "conclave/age.h"
#include "support/test_paths.h"

namespace conclave::testing {

inline std::string identity_path() { return source_path("tests/golden/secrets-1/test.key"); }
inline std::vector<AgeIdentity> identities() { return read_age_identities(identity_path()).or_throw(); }

inline std::string encrypted(std::string_view plain) {
  const auto recipients = read_age_recipients(source_path("tests/golden/secrets-1/recipients.txt")).or_throw();
  return age_encrypt(plain, recipients).or_throw();
}

}  // namespace conclave::testing
