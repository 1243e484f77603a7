// Checks the keys of --auth-token against the signing method and converts them to the form that libjwt reads.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "base/bytes.h"
#include "base/result.h"

namespace auth {

struct JwtKeyFile {
  std::string path;
  Bytes content;
};

struct JwtKeys {
  Bytes signing;  // empty with only a public key
  Bytes verifying;
};

// The public key file may hold a key or a certificate. For HMAC methods, the private key file is the secret.
Result<JwtKeys> load_jwt_keys(std::string_view method, const std::optional<JwtKeyFile>& private_key,
                              const std::optional<JwtKeyFile>& public_key);

}  // namespace auth
