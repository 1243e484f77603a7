// One immutable version of a port's certificates, CAs and CRLs: creates OpenSSL contexts from them and verifies remote
// certificates. Thread-safe.
#pragma once

#include <memory>
#include <optional>
#include <string>

#include "base/result.h"
#include "tls/pem.h"
#include "tls/tls_options.h"

namespace http {

enum class TlsRole : uint8_t { kServer, kClient };  // of this process in a connection

struct TlsIdentity {
  CertificateChain chain = {};  // empty: not configured
  PrivateKey key = {};
};

struct TlsMaterial {
  TlsIdentity server = {};
  TlsIdentity client = {};
  CertificateChain authorities = {};
  RevocationLists revocations = {};
};

struct CertificateRejection {
  int code = 0;  // X509_V_ERR_*, which selects the TLS alert
  std::string reason = {};
  bool revoked = false;
};

class Credentials {
 public:
  static Result<std::shared_ptr<const Credentials>> make(const TlsOptions& options, TlsMaterial material);

  const TlsMaterial& material() const { return material_; }
  SSL_CTX* context(TlsRole role) const { return role == TlsRole::kServer ? server_.get() : client_.get(); }

  // Verifies the chain that the remote side presented, and replaces it with the path to the trusted CA. `host`, if not
  // empty, must be among the certificate's names.
  std::optional<CertificateRejection> verify(CertificateChain& chain, TlsRole role, const std::string& host) const;
  // Checks a path that earlier credentials verified against these CAs and CRLs. Expiry is ignored.
  std::optional<CertificateRejection> reverify(CertificateChain& chain, TlsRole role) const;

 private:
  Credentials(TlsOptions options, TlsMaterial material)
      : options_(std::move(options)), material_(std::move(material)) {}
  Result<std::shared_ptr<SSL_CTX>> make_context(TlsRole role) const;
  std::optional<CertificateRejection> build_path(CertificateChain& chain, TlsRole role, bool check_time) const;
  std::optional<CertificateRejection> find_revoked(const CertificateChain& chain) const;
  std::optional<CertificateRejection> check_names(X509& leaf, const std::string& host) const;

  TlsOptions options_;
  TlsMaterial material_;
  std::shared_ptr<X509_STORE> store_;  // null: the system's CAs
  std::shared_ptr<SSL_CTX> server_;
  std::shared_ptr<SSL_CTX> client_;
};

}  // namespace http
