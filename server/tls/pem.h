// Reads certificate, key and CRL files. Errors contain only the cause; the caller names the file.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "base/result.h"
#include "tls/certificate.h"

namespace http {

using PrivateKey = std::shared_ptr<EVP_PKEY>;
using RevocationLists = std::vector<std::shared_ptr<X509_CRL>>;

Result<std::string> read_tls_file(const std::string& path);

// Byte order marks, UTF-16, any line ending, indentation and text between the blocks are accepted. A damaged block is
// an error, and so is a file without a block of the requested type.
Result<CertificateChain> parse_certificates(const std::string& content);
Result<PrivateKey> parse_private_key(const std::string& content);
Result<RevocationLists> parse_revocation_lists(const std::string& content);  // also one list in DER

// The reason for this thread's oldest OpenSSL error. Clears the error queue.
std::string take_openssl_error();

}  // namespace http
