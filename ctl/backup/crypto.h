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
inline constexpr std::size_t kX25519Bytes = 32;
inline constexpr std::size_t kTagBytes = 16;
inline constexpr std::size_t kNonceBytes = 12;

class Sha256 {
 public:
  Sha256();
  void add(std::string_view bytes);
  std::string finish();

 private:
  std::unique_ptr<EVP_MD_CTX, decltype(&EVP_MD_CTX_free)> context_;
};

std::string sha256(std::string_view bytes);
std::optional<std::string> md5(std::string_view bytes);  // nothing if OpenSSL forbids it, as in FIPS mode
std::string hmac_sha256(std::string_view key, std::string_view bytes);
std::string hkdf_sha256(std::string_view secret, std::string_view salt, std::string_view info);  // 32 bytes
std::string random_bytes(std::size_t count);
std::string to_hex(std::string_view bytes);

std::string x25519_public(std::string_view secret);
std::optional<std::string> x25519_shared(std::string_view secret, std::string_view peer);  // nothing: invalid `peer`

// ChaCha20-Poly1305, with the tag after the ciphertext. unseal() returns nothing for a wrong key or changed bytes.
std::string seal(std::string_view key, std::string_view nonce, std::string_view plain);
std::optional<std::string> unseal(std::string_view key, std::string_view nonce, std::string_view sealed);

}  // namespace ctl::backup
