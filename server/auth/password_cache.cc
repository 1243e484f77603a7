#include "auth/password_cache.h"

#include <openssl/evp.h>
#include <openssl/hmac.h>

#include "base/check.h"

namespace auth {

bool PasswordCache::check(const std::string& user, const std::string& stored_hash, const std::string& password,
                          const std::function<bool()>& verify) {
  std::string text;
  for (const std::string* part : {&user, &stored_hash, &password}) text += std::to_string(part->size()) + ":" + *part;
  Digest digest{};
  const unsigned char* computed =
      HMAC(EVP_sha256(), key_.data(), sizeof key_, reinterpret_cast<const unsigned char*>(text.data()), text.size(),
           digest.data(), nullptr);
  CHECK(computed != nullptr);
  {
    MutexLock lock(mutex_);
    if (const auto known = results_.find(digest); known != results_.end()) return known->second;
  }
  const bool matches = verify();
  MutexLock lock(mutex_);
  if (results_.size() >= kCapacity) results_.clear();
  results_.emplace(digest, matches);
  return matches;
}

}  // namespace auth
