#include "tls/go_rules.h"

#include <openssl/err.h>
#include <openssl/x509v3.h>

namespace http {
namespace {

constexpr int kSignatureChecksMax = 100;  // per chain, as in Go

struct Verification {
  uint32_t extended_usage = 0;
  int signatures = 0;
};

Verification* verification_of(X509_STORE_CTX* check) {
  return static_cast<Verification*>(X509_STORE_CTX_get_app_data(check));
}

int is_signed_by(X509_STORE_CTX* check, X509* certificate, X509* issuer) {
  if (X509_NAME_cmp(X509_get_issuer_name(certificate), X509_get_subject_name(issuer)) != 0) return 0;
  Verification* const verification = verification_of(check);  // null while OpenSSL completes the local chain
  if (verification != nullptr && ++verification->signatures > kSignatureChecksMax) return 0;
  ERR_set_mark();
  EVP_PKEY* const key = X509_get0_pubkey(issuer);
  const bool valid = key != nullptr && X509_verify(certificate, key) == 1;
  ERR_pop_to_mark();
  return valid ? 1 : 0;
}

// OpenSSL takes a leaf with its CA's name and no key identifiers for self-signed. Its remaining checks cover the CA.
bool append_trusted_issuer(X509_STORE_CTX* check) {
  X509* issuer = nullptr;
  if (X509_STORE_CTX_get1_issuer(&issuer, check, X509_STORE_CTX_get0_cert(check)) != 1) return false;
  const int trust =
      verification_of(check)->extended_usage == XKU_SSL_CLIENT ? X509_TRUST_SSL_CLIENT : X509_TRUST_SSL_SERVER;
  if (X509_check_trust(issuer, trust, 0) != X509_TRUST_REJECTED &&
      sk_X509_push(X509_STORE_CTX_get0_chain(check), issuer) > 0)
    return true;
  X509_free(issuer);
  return false;
}

bool go_accepts(X509_STORE_CTX* check) {
  switch (X509_STORE_CTX_get_error(check)) {
    case X509_V_ERR_INVALID_PURPOSE:  // only the extended key usage counts; a CA's right to sign is a separate check
      return (X509_get_extended_key_usage(X509_STORE_CTX_get_current_cert(check)) &
              (verification_of(check)->extended_usage | XKU_ANYEKU)) != 0;
    case X509_V_ERR_DEPTH_ZERO_SELF_SIGNED_CERT:
      return append_trusted_issuer(check);
    default:
      return false;
  }
}

}  // namespace

void find_issuers_by_signature(X509_STORE& store) { X509_STORE_set_check_issued(&store, is_signed_by); }

bool verify_like_go(X509_STORE_CTX& check, uint32_t extended_usage) {
  Verification verification{.extended_usage = extended_usage};
  if (X509_STORE_CTX_set_app_data(&check, &verification) != 1) return false;
  // The common name is not a host name, so name constraints do not apply to it.
  X509_VERIFY_PARAM_set_hostflags(X509_STORE_CTX_get0_param(&check), X509_CHECK_FLAG_NEVER_CHECK_SUBJECT);
  X509_STORE_CTX_set_verify_cb(&check, [](int ok, X509_STORE_CTX* at) { return ok != 0 || go_accepts(at) ? 1 : 0; });
  const bool valid = X509_verify_cert(&check) == 1;
  X509_STORE_CTX_set_app_data(&check, nullptr);
  return valid;
}

}  // namespace http
