#include "ctl/backup/crypto.h"

#include <openssl/err.h>
#include <openssl/hmac.h>
#include <openssl/kdf.h>
#include <openssl/rand.h>

#include "ctl/output/failure.h"

namespace ctl::backup {
namespace {

using Key = std::unique_ptr<EVP_PKEY, decltype(&EVP_PKEY_free)>;
using KeyContext = std::unique_ptr<EVP_PKEY_CTX, decltype(&EVP_PKEY_CTX_free)>;
using Cipher = std::unique_ptr<EVP_CIPHER_CTX, decltype(&EVP_CIPHER_CTX_free)>;

const unsigned char* in(std::string_view bytes) { return reinterpret_cast<const unsigned char*>(bytes.data()); }
unsigned char* out(std::string& bytes) { return reinterpret_cast<unsigned char*>(bytes.data()); }
int length(std::string_view bytes) { return static_cast<int>(bytes.size()); }

void require(bool succeeded, const char* algorithm) {
  if (!succeeded) throw Failure(Exit::kError, std::string("OpenSSL cannot compute ") + algorithm);
}

// An expected failure must not stay in the thread's error queue, where a TLS connection would find it.
std::optional<std::string> result_if(bool succeeded, std::string result) {
  if (succeeded) return result;
  ERR_clear_error();
  return std::nullopt;
}

Key private_key(std::string_view secret) {
  Key key(EVP_PKEY_new_raw_private_key(EVP_PKEY_X25519, nullptr, in(secret), secret.size()), EVP_PKEY_free);
  require(key != nullptr, "X25519");
  return key;
}

// Encrypts or decrypts `text` in place. The caller handles the tag.
Cipher run_cipher(std::string_view key, std::string_view nonce, bool encrypt, std::string& text) {
  Cipher cipher(EVP_CIPHER_CTX_new(), EVP_CIPHER_CTX_free);
  int written = 0;
  require(cipher &&
              EVP_CipherInit_ex(cipher.get(), EVP_chacha20_poly1305(), nullptr, in(key), in(nonce), encrypt) == 1 &&
              EVP_CipherUpdate(cipher.get(), out(text), &written, in(text), length(text)) == 1,
          "ChaCha20-Poly1305");
  return cipher;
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

std::optional<std::string> md5(std::string_view bytes) {
  std::string sum(16, '\0');
  const bool computed = EVP_Digest(bytes.data(), bytes.size(), out(sum), nullptr, EVP_md5(), nullptr) == 1;
  return result_if(computed, sum);
}

std::string hmac_sha256(std::string_view key, std::string_view bytes) {
  std::string sum(kSha256Bytes, '\0');
  require(HMAC(EVP_sha256(), key.data(), length(key), in(bytes), bytes.size(), out(sum), nullptr) != nullptr, "HMAC");
  return sum;
}

std::string hkdf_sha256(std::string_view secret, std::string_view salt, std::string_view info) {
  const KeyContext context(EVP_PKEY_CTX_new_id(EVP_PKEY_HKDF, nullptr), EVP_PKEY_CTX_free);
  std::string key(kSha256Bytes, '\0');
  std::size_t size = key.size();
  require(context && EVP_PKEY_derive_init(context.get()) == 1 &&
              EVP_PKEY_CTX_set_hkdf_md(context.get(), EVP_sha256()) == 1 &&
              EVP_PKEY_CTX_set1_hkdf_key(context.get(), in(secret), length(secret)) == 1 &&
              (salt.empty() || EVP_PKEY_CTX_set1_hkdf_salt(context.get(), in(salt), length(salt)) == 1) &&
              EVP_PKEY_CTX_add1_hkdf_info(context.get(), in(info), length(info)) == 1 &&
              EVP_PKEY_derive(context.get(), out(key), &size) == 1,
          "HKDF");
  return key;
}

std::string random_bytes(std::size_t count) {
  std::string bytes(count, '\0');
  require(RAND_bytes(out(bytes), length(bytes)) == 1, "random numbers");
  return bytes;
}

std::string to_hex(std::string_view bytes) {
  constexpr std::string_view kDigits = "0123456789abcdef";
  std::string text;
  for (const char byte : bytes)
    text += {kDigits[static_cast<unsigned char>(byte) / 16U], kDigits[static_cast<unsigned char>(byte) % 16U]};
  return text;
}

std::string x25519_public(std::string_view secret) {
  std::string key(kX25519Bytes, '\0');
  std::size_t size = key.size();
  require(EVP_PKEY_get_raw_public_key(private_key(secret).get(), out(key), &size) == 1, "X25519");
  return key;
}

std::optional<std::string> x25519_shared(std::string_view secret, std::string_view peer) {
  const Key own = private_key(secret);
  const Key other(EVP_PKEY_new_raw_public_key(EVP_PKEY_X25519, nullptr, in(peer), peer.size()), EVP_PKEY_free);
  const KeyContext context(EVP_PKEY_CTX_new(own.get(), nullptr), EVP_PKEY_CTX_free);
  require(context && EVP_PKEY_derive_init(context.get()) == 1, "X25519");
  std::string shared(kX25519Bytes, '\0');
  std::size_t size = shared.size();
  const bool derived = other && EVP_PKEY_derive_set_peer(context.get(), other.get()) == 1 &&
                       EVP_PKEY_derive(context.get(), out(shared), &size) == 1;  // refuses an all-zero result
  return result_if(derived, shared);
}

std::string seal(std::string_view key, std::string_view nonce, std::string_view plain) {
  std::string text(plain);
  const Cipher cipher = run_cipher(key, nonce, true, text);
  std::string tag(kTagBytes, '\0');
  int written = 0;
  require(EVP_CipherFinal_ex(cipher.get(), out(tag), &written) == 1 &&
              EVP_CIPHER_CTX_ctrl(cipher.get(), EVP_CTRL_AEAD_GET_TAG, length(tag), tag.data()) == 1,
          "ChaCha20-Poly1305");
  return std::move(text) + tag;
}

std::optional<std::string> unseal(std::string_view key, std::string_view nonce, std::string_view sealed) {
  if (sealed.size() < kTagBytes) return std::nullopt;
  std::string text(sealed.substr(0, sealed.size() - kTagBytes));
  std::string tag(sealed.substr(text.size()));
  const Cipher cipher = run_cipher(key, nonce, false, text);
  int written = 0;
  const bool authentic = EVP_CIPHER_CTX_ctrl(cipher.get(), EVP_CTRL_AEAD_SET_TAG, length(tag), tag.data()) == 1 &&
                         EVP_CipherFinal_ex(cipher.get(), out(tag), &written) == 1;
  return result_if(authentic, std::move(text));
}

}  // namespace ctl::backup
