// Remembers the results of password checks, so that clients with the same credentials cost one bcrypt hash, whether
// their password is right or outdated. Holds only digests under a key that never leaves the process. Thread-safe.
#pragma once

#include <array>
#include <functional>
#include <map>
#include <string>

#include "base/thread.h"
#include "base/world.h"

namespace auth {

class PasswordCache {
 public:
  static constexpr size_t kCapacity = 16'384;

  explicit PasswordCache(Random& random) : key_{random.next(), random.next(), random.next(), random.next()} {}

  // Returns the result of `verify`, which runs unless these arguments were checked before. Call it only on a password
  // worker: if a hit could bypass their queue, the lack of a quick response would disprove a guess without a hash.
  bool check(const std::string& user, const std::string& stored_hash, const std::string& password,
             const std::function<bool()>& verify) EXCLUDES(mutex_);

 private:
  using Digest = std::array<unsigned char, 32>;

  const std::array<uint64_t, 4> key_;
  Mutex mutex_;
  std::map<Digest, bool> results_ GUARDED_BY(mutex_);
};

}  // namespace auth
