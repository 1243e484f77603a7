// Signs and verifies JSON Web Tokens with etcd's claims (username, revision, exp). Reads no clock and no file.
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "auth/jwt/jwt_keys.h"
#include "base/bytes.h"
#include "base/result.h"

namespace auth {

inline constexpr size_t kJwtBytesMax = 8192;

struct JwtClaims {
  std::string user;
  uint64_t revision = 0;
};

// Immutable and thread-safe.
class Jwt {
 public:
  using ReadFile = std::function<Result<Bytes>(const std::string& path)>;
  using ParseDuration = std::function<std::optional<std::chrono::nanoseconds>(std::string_view text)>;

  // `options` is the value of --auth-token: "jwt,pub-key=FILE,priv-key=FILE,sign-method=RS256,ttl=5m".
  static Result<std::unique_ptr<Jwt>> create(std::string_view options, const ReadFile& read_file,
                                             const ParseDuration& parse_duration);

  // Fails with only a public key, and for a user name that is too long or is not UTF-8 text.
  Result<std::string> sign(const JwtClaims& claims, std::chrono::seconds unix_now) const;

  struct Verified {
    JwtClaims claims;
    std::chrono::seconds expires_at{};  // Unix time; the token is invalid from this second on
  };
  // libjwt parses the key on every call, which is slow. Cache the result until `expires_at`.
  std::optional<Verified> verify(std::string_view token, std::chrono::seconds unix_now) const;

 private:
  Jwt(std::string method, JwtKeys keys, std::chrono::seconds ttl);

  const std::string method_;
  const JwtKeys keys_;
  const std::chrono::seconds ttl_;
};

}  // namespace auth
