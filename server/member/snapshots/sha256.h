// SHA-256 of what comes in pieces: what etcd's clients look for at the end of a saved snapshot.
#pragma once

#include <openssl/evp.h>

#include <memory>

#include "base/bytes.h"
#include "base/check.h"

namespace member {

class Sha256 {
 public:
  static constexpr size_t kBytes = 32;

  Sha256() { CHECK(EVP_DigestInit_ex(context_.get(), EVP_sha256(), nullptr) == 1, "sha256"); }
  void add(const Bytes& piece) { CHECK(EVP_DigestUpdate(context_.get(), piece.data(), piece.size()) == 1, "sha256"); }
  // Once, at the end.
  Bytes sum() {
    Bytes sum(kBytes, '\0');
    CHECK(EVP_DigestFinal_ex(context_.get(), reinterpret_cast<unsigned char*>(sum.data()), nullptr) == 1, "sha256");
    return sum;
  }

 private:
  struct Free {
    void operator()(EVP_MD_CTX* context) const { EVP_MD_CTX_free(context); }
  };
  std::unique_ptr<EVP_MD_CTX, Free> context_{EVP_MD_CTX_new()};
};

}  // namespace member
