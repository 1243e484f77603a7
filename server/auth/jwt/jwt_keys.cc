#include "auth/jwt/jwt_keys.h"

#include <openssl/err.h>
#include <openssl/evp.h>
#include <openssl/pem.h>
#include <openssl/x509.h>

#include <algorithm>
#include <array>
#include <memory>

#include "base/check.h"

namespace auth {
namespace {

using KeyPtr = std::unique_ptr<EVP_PKEY, decltype(&EVP_PKEY_free)>;
using BioPtr = std::unique_ptr<BIO, decltype(&BIO_free)>;

constexpr size_t kKeyFileBytesMax = 1 << 20;

struct SignMethod {
  std::string_view name;
  int key_type;
  std::string_view curve;
  std::string_view key_description;
};

constexpr std::array<SignMethod, 9> kSignMethods = {{
    {"RS256", EVP_PKEY_RSA, "", "an RSA key"},
    {"RS384", EVP_PKEY_RSA, "", "an RSA key"},
    {"RS512", EVP_PKEY_RSA, "", "an RSA key"},
    {"ES256", EVP_PKEY_EC, "prime256v1", "an EC key on curve P-256"},
    {"ES384", EVP_PKEY_EC, "secp384r1", "an EC key on curve P-384"},
    {"ES512", EVP_PKEY_EC, "secp521r1", "an EC key on curve P-521"},
    {"HS256", EVP_PKEY_HMAC, "", ""},
    {"HS384", EVP_PKEY_HMAC, "", ""},
    {"HS512", EVP_PKEY_HMAC, "", ""},
}};

tl::unexpected<Error> bad_key(const std::string& cause) {
  ERR_clear_error();
  return fail(Code::kInvalidArgument, "--auth-token: " + cause);
}

// Without this callback, OpenSSL prompts on the terminal for the passphrase of an encrypted key.
int no_passphrase(char* /*buffer*/, int /*size*/, int /*writing*/, void* /*context*/) { return -1; }

BioPtr reader(const Bytes& content) {
  return {BIO_new_mem_buf(content.data(), static_cast<int>(content.size())), BIO_free};
}

KeyPtr parse_private(const Bytes& content) {
  return {PEM_read_bio_PrivateKey(reader(content).get(), nullptr, no_passphrase, nullptr), EVP_PKEY_free};
}

KeyPtr parse_public(const Bytes& content) {
  KeyPtr key(PEM_read_bio_PUBKEY(reader(content).get(), nullptr, no_passphrase, nullptr), EVP_PKEY_free);
  if (key) return key;
  const std::unique_ptr<X509, decltype(&X509_free)> certificate(
      PEM_read_bio_X509(reader(content).get(), nullptr, no_passphrase, nullptr), X509_free);
  if (certificate) key.reset(X509_get_pubkey(certificate.get()));
  return key;
}

Bytes to_pem(const EVP_PKEY& key, bool with_private_part) {
  const BioPtr out(BIO_new(BIO_s_mem()), BIO_free);
  const int written = with_private_part
                          ? PEM_write_bio_PrivateKey(out.get(), &key, nullptr, nullptr, 0, nullptr, nullptr)
                          : PEM_write_bio_PUBKEY(out.get(), &key);
  CHECK(written == 1, "cannot encode a parsed key");
  Bytes pem(BIO_ctrl_pending(out.get()), '\0');
  BIO_read(out.get(), pem.data(), static_cast<int>(pem.size()));
  return pem;
}

bool fits(const EVP_PKEY& key, const SignMethod& method) {
  if (EVP_PKEY_get_base_id(&key) != method.key_type) return false;
  if (method.curve.empty()) return true;
  std::array<char, 64> curve{};
  return EVP_PKEY_get_group_name(&key, curve.data(), curve.size(), nullptr) == 1 && method.curve == curve.data();
}

// A null key if there is no file.
Result<KeyPtr> load_key(const std::optional<JwtKeyFile>& file, bool is_private, const SignMethod& method) {
  if (!file) return KeyPtr(nullptr, EVP_PKEY_free);
  const std::string what = (is_private ? "priv-key " : "pub-key ") + file->path;
  KeyPtr key = is_private ? parse_private(file->content) : parse_public(file->content);
  if (!key) {
    return bad_key(what + (is_private ? " is not an unencrypted private key in PEM format"
                                      : " is not a public key or certificate in PEM format"));
  }
  if (!fits(*key, method)) {
    return bad_key(what + " does not fit sign-method " + std::string(method.name) + ", which needs " +
                   std::string(method.key_description));
  }
  return key;
}

}  // namespace

Result<JwtKeys> load_jwt_keys(std::string_view method_name, const std::optional<JwtKeyFile>& private_key,
                              const std::optional<JwtKeyFile>& public_key) {
  const auto* const method = std::ranges::find(kSignMethods, method_name, &SignMethod::name);
  if (method == kSignMethods.end()) {
    std::string cause = method_name.empty() ? "sign-method is missing"
                                            : "sign-method \"" + std::string(method_name) + "\" is not supported";
    cause += "; use one of";
    for (const SignMethod& known : kSignMethods) cause.append(" ").append(known.name);
    return bad_key(cause);
  }
  for (const auto& file : {private_key, public_key}) {
    if (file && file->content.empty()) return bad_key("key file " + file->path + " is empty");
    if (file && file->content.size() > kKeyFileBytesMax) return bad_key("key file " + file->path + " exceeds 1 MiB");
  }
  if (method->key_type == EVP_PKEY_HMAC) {
    if (!private_key) {
      return bad_key("sign-method " + std::string(method_name) + " needs priv-key, a file with the shared secret");
    }
    return JwtKeys{.signing = private_key->content, .verifying = private_key->content};
  }
  TRY_ASSIGN(const KeyPtr signing, load_key(private_key, true, *method));
  TRY_ASSIGN(const KeyPtr verifying, load_key(public_key, false, *method));
  if (!signing && !verifying) return bad_key("no key is given; add priv-key=FILE, or pub-key=FILE to only verify");
  if (private_key && public_key && EVP_PKEY_eq(signing.get(), verifying.get()) != 1) {
    return bad_key("pub-key " + public_key->path + " does not match priv-key " + private_key->path);
  }
  ERR_clear_error();
  return JwtKeys{.signing = signing ? to_pem(*signing, true) : Bytes(),
                 .verifying = to_pem(signing ? *signing : *verifying, false)};
}

}  // namespace auth
