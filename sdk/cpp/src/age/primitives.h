// OpenSSL's primitives for age, on byte strings. An empty result means failure. A function that is given an empty key
// fails too, so a caller needs to check only the last result of a chain.
#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <string_view>

namespace conclave::inline v1::internal::age {

constexpr std::size_t kKeyBytes = 32;
constexpr std::size_t kTagBytes = 16;
constexpr std::size_t kNonceBytes = 12;

std::string secure_random(std::size_t count);
std::string hmac_sha256(std::string_view key, std::string_view bytes);
std::string hkdf_sha256(std::string_view secret, std::string_view salt, std::string_view info);  // kKeyBytes

std::string x25519_public(std::string_view secret);
std::string x25519_shared(std::string_view secret, std::string_view peer);  // also fails for an invalid `peer`

// ChaCha20-Poly1305, with the tag after the ciphertext. unseal() returns nothing for a wrong key or changed bytes.
std::string seal(std::string_view key, std::string_view nonce, std::string_view plain);
std::optional<std::string> unseal(std::string_view key, std::string_view nonce, std::string_view sealed);

}  // namespace conclave::inline v1::internal::age
