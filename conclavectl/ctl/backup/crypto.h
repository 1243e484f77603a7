// OpenSSL's primitives, on byte strings. A failure of the library throws Failure.
#pragma once

#include <openssl/evp.h>

#include <cstddef>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

namespace ctl::backup {

inline constexpr std::size_t kSha256Bytes = 32;

class Sha256 {
 public:
  Sha256();
  void add(std::string_view bytes);
  std::string finish();

 private:
  std::unique_ptr<EVP_MD_CTX, decltype(&EVP_MD_CTX_free)> context_;
};

std::string sha256(std::string_view bytes);
std::string hmac_sha256(std::string_view key, std::string_view bytes);
std::optional<std::string> md5(std::string_view bytes);  // nothing if OpenSSL forbids it, as in FIPS mode
std::string random_bytes(std::size_t count);

}  // namespace ctl::backup
