#include "age/primitives.h"

#include <openssl/err.h>
#include <openssl/evp.h>
#include <openssl/hmac.h>
#include <openssl/kdf.h>
#include <openssl/rand.h>

#include <memory>
#include <utility>

namespace conclave::inline v1::internal::age {
namespace {

using Key = std::unique_ptr<EVP_PKEY, decltype(&EVP_PKEY_free)>;
using KeyContext = std::unique_ptr<EVP_PKEY_CTX, decltype(&EVP_PKEY_CTX_free)>;
using Cipher = std::unique_ptr<EVP_CIPHER_CTX, decltype(&EVP_CIPHER_CTX_free)>;

const unsigned char* in(std::string_view bytes) { return reinterpret_cast<const unsigned char*>(bytes.data()); }
unsigned char* out(std::string& bytes) { return reinterpret_cast<unsigned char*>(bytes.data()); }
int length(std::string_view bytes) { return static_cast<int>(bytes.size()); }

// A failure must not stay in the thread's error queue, where a TLS connection would find it.
std::string result_if(bool succeeded, std::string& result) {
  if (succeeded) return std::move(result);
  ERR_clear_error();
  return {};
}

Key private_key(std::string_view secret) {
  return {EVP_PKEY_new_raw_private_key(EVP_PKEY_X25519, nullptr, in(secret), secret.size()), EVP_PKEY_free};
}

// Encrypts or decrypts `text` in place, or returns null. The caller handles the tag.
Cipher run_cipher(std::string_view key, std::string_view nonce, bool encrypt, std::string& text) {
  Cipher cipher(EVP_CIPHER_CTX_new(), EVP_CIPHER_CTX_free);
  int written = 0;
  if (!cipher || key.size() != kKeyBytes ||
      EVP_CipherInit_ex(cipher.get(), EVP_chacha20_poly1305(), nullptr, in(key), in(nonce), encrypt) != 1 ||
      EVP_CipherUpdate(cipher.get(), out(text), &written, in(text), length(text)) != 1)
    cipher.reset();
  return cipher;
}

}  // namespace

std::string secure_random(std::size_t count) {
  std::string bytes(count, '\0');
  return result_if(RAND_bytes(out(bytes), length(bytes)) == 1, bytes);
}

std::string hmac_sha256(std::string_view key, std::string_view bytes) {
  std::string sum(kKeyBytes, '\0');
  return result_if(!key.empty() && HMAC(EVP_sha256(), key.data(), length(key), in(bytes), bytes.size(), out(sum),
                                        nullptr) != nullptr,
                   sum);
}

std::string hkdf_sha256(std::string_view secret, std::string_view salt, std::string_view info) {
  const KeyContext context(EVP_PKEY_CTX_new_id(EVP_PKEY_HKDF, nullptr), EVP_PKEY_CTX_free);
  std::string key(kKeyBytes, '\0');
  std::size_t size = key.size();
  return result_if(context && !secret.empty() && EVP_PKEY_derive_init(context.get()) == 1 &&
                       EVP_PKEY_CTX_set_hkdf_md(context.get(), EVP_sha256()) == 1 &&
                       EVP_PKEY_CTX_set1_hkdf_key(context.get(), in(secret), length(secret)) == 1 &&
                       (salt.empty() || EVP_PKEY_CTX_set1_hkdf_salt(context.get(), in(salt), length(salt)) == 1) &&
                       EVP_PKEY_CTX_add1_hkdf_info(context.get(), in(info), length(info)) == 1 &&
                       EVP_PKEY_derive(context.get(), out(key), &size) == 1,
                   key);
}

std::string x25519_public(std::string_view secret) {
  const Key own = private_key(secret);
  std::string key(kKeyBytes, '\0');
  std::size_t size = key.size();
  return result_if(own && EVP_PKEY_get_raw_public_key(own.get(), out(key), &size) == 1, key);
}

std::string x25519_shared(std::string_view secret, std::string_view peer) {
  const Key own = private_key(secret);
  const Key other(EVP_PKEY_new_raw_public_key(EVP_PKEY_X25519, nullptr, in(peer), peer.size()), EVP_PKEY_free);
  const KeyContext context(own ? EVP_PKEY_CTX_new(own.get(), nullptr) : nullptr, EVP_PKEY_CTX_free);
  std::string shared(kKeyBytes, '\0');
  std::size_t size = shared.size();
  return result_if(context && other && EVP_PKEY_derive_init(context.get()) == 1 &&
                       EVP_PKEY_derive_set_peer(context.get(), other.get()) == 1 &&
                       EVP_PKEY_derive(context.get(), out(shared), &size) == 1,  // refuses an all-zero result
                   shared);
}

std::string seal(std::string_view key, std::string_view nonce, std::string_view plain) {
  std::string text(plain);
  const Cipher cipher = run_cipher(key, nonce, true, text);
  std::string tag(kTagBytes, '\0');
  int written = 0;
  const bool sealed = cipher && EVP_CipherFinal_ex(cipher.get(), out(tag), &written) == 1 &&
                      EVP_CIPHER_CTX_ctrl(cipher.get(), EVP_CTRL_AEAD_GET_TAG, length(tag), tag.data()) == 1;
  return result_if(sealed, text += tag);
}

std::optional<std::string> unseal(std::string_view key, std::string_view nonce, std::string_view sealed) {
  if (sealed.size() < kTagBytes) return std::nullopt;
  std::string text(sealed.substr(0, sealed.size() - kTagBytes));
  std::string tag(sealed.substr(text.size()));
  const Cipher cipher = run_cipher(key, nonce, false, text);
  int written = 0;
  if (cipher && EVP_CIPHER_CTX_ctrl(cipher.get(), EVP_CTRL_AEAD_SET_TAG, length(tag), tag.data()) == 1 &&
      EVP_CipherFinal_ex(cipher.get(), out(tag), &written) == 1)
    return text;
  ERR_clear_error();
  return std::nullopt;
}

}  // namespace conclave::inline v1::internal::age
