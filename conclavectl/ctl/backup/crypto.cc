#include "ctl/backup/crypto.h"

#include <openssl/err.h>
#include <openssl/hmac.h>
#include <openssl/rand.h>

#include "ctl/output/failure.h"

namespace ctl::backup {
namespace {

unsigned char* out(std::string& bytes) { return reinterpret_cast<unsigned char*>(bytes.data()); }

void require(bool succeeded, const char* algorithm) {
  if (!succeeded) throw Failure(Exit::kError, std::string("OpenSSL cannot compute ") + algorithm);
}

}  // namespace

Sha256::Sha256() : context_(EVP_MD_CTX_new(), EVP_MD_CTX_free) {
  require(context_ && EVP_DigestInit_ex(context_.get(), EVP_sha256(), nullptr) == 1, "SHA-256");
}

void Sha256::add(std::string_view bytes) {
  require(EVP_DigestUpdate(context_.get(), bytes.data(), bytes.size()) == 1, "SHA-256");
}

std::string Sha256::finish() {
  std::string sum(kSha256Bytes, '\0');
  require(EVP_DigestFinal_ex(context_.get(), out(sum), nullptr) == 1, "SHA-256");
  return sum;
}

std::string sha256(std::string_view bytes) {
  Sha256 hash;
  hash.add(bytes);
  return hash.finish();
}

std::string hmac_sha256(std::string_view key, std::string_view bytes) {
  std::string mac(kSha256Bytes, '\0');
  const auto* data = reinterpret_cast<const unsigned char*>(bytes.data());
  require(
      HMAC(EVP_sha256(), key.data(), static_cast<int>(key.size()), data, bytes.size(), out(mac), nullptr) != nullptr,
      "HMAC-SHA256");
  return mac;
}

std::optional<std::string> md5(std::string_view bytes) {
  std::string sum(16, '\0');
  if (EVP_Digest(bytes.data(), bytes.size(), out(sum), nullptr, EVP_md5(), nullptr) == 1) return sum;
  ERR_clear_error();  // or a TLS connection would find the error in the thread's queue
  return std::nullopt;
}

std::string random_bytes(std::size_t count) {
  std::string bytes(count, '\0');
  require(RAND_bytes(out(bytes), static_cast<int>(count)) == 1, "random numbers");
  return bytes;
}

}  // namespace ctl::backup
