// Adapts OpenSSL's certificate verification to the rules of Go's crypto/x509, so that etcd's certificates work. The SDK
// has the same rules in http/tls.cc; tests/cluster/encryption/certificate_rules_test.py compares both with etcd.
#pragma once

#include <openssl/types.h>

#include <cstdint>

namespace http {

// OpenSSL selects an issuer by name and key identifier, and tries no other if the signature is wrong.
void find_issuers_by_signature(X509_STORE& store);

// Replaces X509_verify_cert(). `extended_usage` is XKU_SSL_CLIENT or XKU_SSL_SERVER.
bool verify_like_go(X509_STORE_CTX& check, uint32_t extended_usage);

}  // namespace http
