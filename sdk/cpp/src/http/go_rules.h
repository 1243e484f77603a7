// Adapts OpenSSL's certificate verification to the rules of Go's crypto/x509, so that etcd's certificates work. The SDK
// and the server share it; tests/cluster/encryption/certificate_rules_test.py compares both with etcd.
#pragma once

#include <openssl/err.h>
#include <openssl/x509v3.h>

#include <cstdint>

namespace conclave::inline v1::internal::go_rules {

inline constexpr int kSignatureChecksMax = 100;  // per chain, as in Go

struct Verification {
  std::uint32_t extended_usage = 0;
  X509_STORE_CTX_verify_cb next = nullptr;
  int signatures = 0;
};

inline Verification* verification_of(X509_STORE_CTX* check) {
  return static_cast<Verification*>(X509_STORE_CTX_get_app_data(check));
}

inline int is_signed_by(X509_STORE_CTX* check, X509* certificate, X509* issuer) {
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
inline bool append_trusted_issuer(X509_STORE_CTX* check) {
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

inline bool go_accepts(X509_STORE_CTX* check) {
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

// OpenSSL selects an issuer by name and key identifier, and tries no other if the signature is wrong.
inline void find_issuers_by_signature(X509_STORE& store) { X509_STORE_set_check_issued(&store, is_signed_by); }

// Replaces X509_verify_cert(). `extended_usage` is XKU_SSL_CLIENT or XKU_SSL_SERVER. The context's own callback, which
// may check the host name, still decides on everything but the errors that Go accepts.
inline bool verify(X509_STORE_CTX& check, std::uint32_t extended_usage) {
  Verification verification{.extended_usage = extended_usage, .next = X509_STORE_CTX_get_verify_cb(&check)};
  if (X509_STORE_CTX_set_app_data(&check, &verification) != 1) return false;
  X509_STORE_CTX_set_verify_cb(&check, [](int ok, X509_STORE_CTX* at) {
    if (ok != 0 || !go_accepts(at)) return verification_of(at)->next(ok, at);
    X509_STORE_CTX_set_error(at, X509_V_OK);
    return 1;
  });
  const bool valid = X509_verify_cert(&check) == 1;
  X509_STORE_CTX_set_app_data(&check, nullptr);
  return valid;
}

}  // namespace conclave::inline v1::internal::go_rules
