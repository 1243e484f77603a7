// bcrypt password hashes, compatible with etcd's. Hashing and verifying are slow by design: call them on a worker.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "base/result.h"
#include "base/world.h"

namespace auth {

inline constexpr size_t kPasswordBytesMax = 72;  // bcrypt ignores anything after that

// Refuses a password that bcrypt would silently truncate.
Status check_password(std::string_view password);
// A cost and a random salt: the input for hash_password(), and a stand-in hash that matches no password.
std::string new_salt(uint32_t cost, Random& random);
Result<std::string> hash_password(const std::string& password, const std::string& salt);
// Takes the same time whether or not the password matches.
bool verify_password(const std::string& password, const std::string& hash);

bool is_bcrypt_hash(std::string_view hash);
// Decodes the `hashedPassword` field of a request: a bcrypt hash in base64.
Result<std::string> decode_password_hash(std::string_view base64);

}  // namespace auth
