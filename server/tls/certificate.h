// Reads names and dates from X.509 certificates.
#pragma once

#include <openssl/types.h>

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

namespace http {

using Certificate = std::shared_ptr<X509>;
using CertificateChain = std::vector<Certificate>;  // the leaf first

Certificate share_certificate(X509* certificate);  // takes a new reference

// The last CN of the subject (as in Go) in UTF-8. Empty if there is none, or if it is malformed or contains NUL.
std::string common_name(const X509& certificate);

struct AlternativeNames {
  std::vector<std::string> dns = {};
  std::vector<std::string> addresses = {};  // 4 or 16 bytes each
};
AlternativeNames alternative_names(const X509& certificate);

// `host` is a DNS name or an IP address. Only the subject alternative names count, as in Go.
bool is_valid_for(X509& certificate, const std::string& host);
bool is_ip_address(const std::string& host);

std::optional<std::string> validity_problem(const X509& certificate);  // expired, or not valid yet

std::string serial_text(const X509& certificate);  // hexadecimal
int64_t unix_seconds(const ASN1_TIME& time);

}  // namespace http
