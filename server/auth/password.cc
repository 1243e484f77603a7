#include "auth/password.h"

#include <crypt.h>
#include <openssl/crypto.h>
#include <openssl/evp.h>

#include <algorithm>
#include <array>
#include <cctype>
#include <memory>

#include "base/check.h"

namespace auth {
namespace {

constexpr size_t kHashBytes = 60;  // "$2b$10$", 22 characters of salt, 31 of hash

}  // namespace

bool is_bcrypt_hash(std::string_view hash) {
  const auto is_digit = [](unsigned char c) { return std::isdigit(c) != 0; };
  const auto is_base64 = [](unsigned char c) { return std::isalnum(c) != 0 || c == '.' || c == '/'; };
  if (hash.size() != kHashBytes || hash[6] != '$') return false;
  const std::string_view prefix = hash.substr(0, 4);
  const std::string_view cost = hash.substr(4, 2);
  return (prefix == "$2a$" || prefix == "$2b$" || prefix == "$2y$") && std::ranges::all_of(cost, is_digit) &&
         cost >= "04" && cost <= "31" && std::ranges::all_of(hash.substr(7), is_base64);
}

Status check_password(std::string_view password) {
  if (password.size() > kPasswordBytesMax) {
    return ::fail(Code::kInvalidArgument, "bcrypt: password length exceeds 72 bytes");
  }
  if (password.find('\0') != std::string_view::npos) {
    return ::fail(Code::kInvalidArgument, "etcdserver: a password cannot contain a NUL character");
  }
  return {};
}

std::string new_salt(uint32_t cost, Random& random) {
  const std::array<uint64_t, 2> bits{random.next(), random.next()};
  std::array<char, CRYPT_GENSALT_OUTPUT_SIZE> salt{};
  const char* made = crypt_gensalt_rn("$2b$", cost, reinterpret_cast<const char*>(bits.data()), sizeof bits,
                                      salt.data(), static_cast<int>(salt.size()));
  CHECK(made != nullptr, cost);
  return made;
}

Result<std::string> hash_password(const std::string& password, const std::string& salt) {
  const auto scratch = std::make_unique<crypt_data>();
  const char* hash = crypt_rn(password.c_str(), salt.c_str(), scratch.get(), sizeof(crypt_data));
  if (hash == nullptr) return ::fail(Code::kInternal, "cannot hash the password: libcrypt does not support bcrypt");
  return std::string(hash);
}

bool verify_password(const std::string& password, const std::string& hash) {
  const auto computed = hash_password(password.substr(0, kPasswordBytesMax), hash);
  return computed && computed->size() == hash.size() &&
         CRYPTO_memcmp(computed->data(), hash.data(), hash.size()) == 0 && check_password(password);
}

Result<std::string> decode_password_hash(std::string_view base64) {
  std::string hash(kHashBytes, '\0');
  const bool decoded =
      base64.size() == kHashBytes / 3 * 4 &&
      EVP_DecodeBlock(reinterpret_cast<unsigned char*>(hash.data()),
                      reinterpret_cast<const unsigned char*>(base64.data()), static_cast<int>(base64.size())) > 0;
  if (!decoded || !is_bcrypt_hash(hash)) {
    return ::fail(Code::kInvalidArgument, "etcdserver: hashedPassword must be a bcrypt hash encoded in base64");
  }
  return hash;
}

}  // namespace auth
