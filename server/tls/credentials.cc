#include "tls/credentials.h"

#include <openssl/err.h>
#include <openssl/ssl.h>
#include <openssl/x509v3.h>
#include <unistd.h>

#include <algorithm>
#include <cstdlib>

#include "base/check.h"
#include "sdk/cpp/src/http/go_rules.h"
#include "tls/cipher_suites.h"
#include "tls/tls_session.h"

namespace http {

namespace go_rules = conclave::internal::go_rules;
namespace {

void set_modes(SSL_CTX* context) {
  SSL_CTX_set_options(context, SSL_OP_NO_RENEGOTIATION | SSL_OP_NO_COMPRESSION | SSL_OP_CIPHER_SERVER_PREFERENCE |
                                   SSL_OP_IGNORE_UNEXPECTED_EOF);
  SSL_CTX_set_mode(context,
                   SSL_MODE_RELEASE_BUFFERS | SSL_MODE_ENABLE_PARTIAL_WRITE | SSL_MODE_ACCEPT_MOVING_WRITE_BUFFER);
  SSL_CTX_set_read_ahead(context, 1);
  // Sessions resume only by ticket. Each context has its own ticket key, so a reload invalidates all tickets.
  SSL_CTX_set_session_cache_mode(context, SSL_SESS_CACHE_OFF);
  constexpr std::string_view kName = "conclave";
  SSL_CTX_set_session_id_context(context, reinterpret_cast<const unsigned char*>(kName.data()), kName.size());
}

Status set_versions_and_ciphers(SSL_CTX* context, const TlsOptions& options) {
  const auto number = [](TlsVersion version) { return version == TlsVersion::k1_2 ? TLS1_2_VERSION : TLS1_3_VERSION; };
  TRY_ASSIGN(const std::string ciphers, openssl_cipher_list(options.cipher_suites));
  if (ciphers.empty() && options.max_version == TlsVersion::k1_2) {
    return fail(Code::kInvalidArgument, "--cipher-suites names no TLS 1.2 suite, but --tls-max-version is TLS1.2");
  }
  SSL_CTX_set_min_proto_version(context, number(ciphers.empty() ? TlsVersion::k1_3 : options.min_version));
  SSL_CTX_set_max_proto_version(context, number(options.max_version));
  if (!ciphers.empty() && SSL_CTX_set_cipher_list(context, ciphers.c_str()) != 1) {
    return fail(Code::kInvalidArgument, "--cipher-suites: OpenSSL cannot use them: " + take_openssl_error());
  }
  return {};
}

Status set_identity(SSL_CTX* context, const TlsIdentity& identity, const std::string& file) {
  if (identity.chain.empty()) return {};
  bool used = SSL_CTX_use_certificate(context, identity.chain.front().get()) == 1 &&
              SSL_CTX_use_PrivateKey(context, identity.key.get()) == 1;
  for (size_t i = 1; used && i < identity.chain.size(); ++i) {
    used = SSL_CTX_add1_chain_cert(context, identity.chain[i].get()) == 1;
  }
  if (!used) return fail(Code::kInvalidArgument, file + ": the certificate cannot be used: " + take_openssl_error());
  return {};
}

// The OpenSSL of a release archive looks in Debian's directory, which other distributions do not have.
bool default_paths_are_missing() {
  return std::getenv(X509_get_default_cert_file_env()) == nullptr &&
         std::getenv(X509_get_default_cert_dir_env()) == nullptr && ::access(X509_get_default_cert_file(), F_OK) != 0 &&
         ::access(X509_get_default_cert_dir(), F_OK) != 0;
}

// Loaded on first use, because parsing the system's bundle is slow.
X509_STORE* system_store() {
  static X509_STORE* const store = [] {
    X509_STORE* const made = X509_STORE_new();
    CHECK(made != nullptr, "out of memory");
    X509_STORE_set_default_paths(made);
    if (default_paths_are_missing()) {
      X509_STORE_load_file(made, "/etc/ssl/certs/ca-certificates.crt");
      X509_STORE_load_path(made, "/etc/ssl/certs");
      ERR_clear_error();  // a system may have either or neither
    }
    go_rules::find_issuers_by_signature(*made);
    return made;
  }();
  return store;
}

std::string describe(const X509& certificate) {
  return "certificate \"" + common_name(certificate) + "\" (serial " + serial_text(certificate) + ")";
}

}  // namespace

Result<std::shared_ptr<const Credentials>> Credentials::make(const TlsOptions& options, TlsMaterial material) {
  ERR_clear_error();
  std::shared_ptr<Credentials> made(new Credentials(options, std::move(material)));
  if (!made->material_.authorities.empty()) {
    made->store_.reset(X509_STORE_new(), X509_STORE_free);
    CHECK(made->store_ != nullptr, "out of memory");
    go_rules::find_issuers_by_signature(*made->store_);
    for (const Certificate& authority : made->material_.authorities) {
      CHECK(X509_STORE_add_cert(made->store_.get(), authority.get()) == 1, "out of memory");
    }
  }
  TRY_ASSIGN(made->server_, made->make_context(TlsRole::kServer));
  TRY_ASSIGN(made->client_, made->make_context(TlsRole::kClient));
  return made;
}

Result<std::shared_ptr<SSL_CTX>> Credentials::make_context(TlsRole role) const {
  const bool server = role == TlsRole::kServer;
  std::shared_ptr<SSL_CTX> context(SSL_CTX_new(server ? TLS_server_method() : TLS_client_method()), SSL_CTX_free);
  CHECK(context != nullptr, "out of memory");
  set_modes(context.get());
  TRY(set_versions_and_ciphers(context.get(), options_));
  if (server || material_.client.chain.empty()) {
    TRY(set_identity(context.get(), material_.server, options_.cert_file));
  } else {
    TRY(set_identity(context.get(), material_.client, options_.client_cert_file));
  }
  // OpenSSL completes the local chain from this store when the certificate file has no intermediates.
  if (store_ != nullptr) SSL_CTX_set1_cert_store(context.get(), store_.get());
  if (server) {
    TlsSession::negotiate_protocols(context.get());
    for (const Certificate& authority : material_.authorities) SSL_CTX_add_client_CA(context.get(), authority.get());
  }
  if (server ? options_.client_cert_auth || store_ != nullptr : options_.verify_servers) {
    TlsSession::require_certificates(context.get());
  }
  return context;
}

std::optional<CertificateRejection> Credentials::verify(CertificateChain& chain, TlsRole role,
                                                        const std::string& host) const {
  if (auto rejection = build_path(chain, role, /*check_time=*/true)) return rejection;
  if (auto rejection = find_revoked(chain)) return rejection;
  return check_names(*chain.front(), host);
}

std::optional<CertificateRejection> Credentials::reverify(CertificateChain& chain, TlsRole role) const {
  if (auto rejection = find_revoked(chain)) return rejection;
  // Skips the signature checks in the usual case: a reload affects every open connection at once.
  const auto is_anchor = [&](const Certificate& authority) {
    return X509_cmp(authority.get(), chain.back().get()) == 0;
  };
  if (store_ == nullptr || std::any_of(material_.authorities.begin(), material_.authorities.end(), is_anchor)) {
    return std::nullopt;
  }
  if (auto rejection = build_path(chain, role, /*check_time=*/false)) return rejection;
  return find_revoked(chain);
}

std::optional<CertificateRejection> Credentials::build_path(CertificateChain& chain, TlsRole role,
                                                            bool check_time) const {
  const auto free_stack = [](STACK_OF(X509) * stack) { sk_X509_free(stack); };
  const std::unique_ptr<STACK_OF(X509), decltype(free_stack)> untrusted(sk_X509_new_null(), free_stack);
  const std::unique_ptr<X509_STORE_CTX, decltype(&X509_STORE_CTX_free)> check(X509_STORE_CTX_new(),
                                                                              X509_STORE_CTX_free);
  for (const Certificate& certificate : chain) sk_X509_push(untrusted.get(), certificate.get());
  X509_STORE* const store = store_ != nullptr ? store_.get() : system_store();
  if (check == nullptr || X509_STORE_CTX_init(check.get(), store, chain.front().get(), untrusted.get()) != 1 ||
      X509_STORE_CTX_set_default(check.get(), role == TlsRole::kServer ? "ssl_client" : "ssl_server") != 1) {
    return CertificateRejection{.code = X509_V_ERR_OUT_OF_MEM, .reason = "out of memory"};
  }
  X509_VERIFY_PARAM_set_auth_level(X509_STORE_CTX_get0_param(check.get()), SSL_CTX_get_security_level(context(role)));
  // As in Go, every certificate in the CA file is a trust anchor, self-signed or not.
  X509_STORE_CTX_set_flags(check.get(), X509_V_FLAG_PARTIAL_CHAIN | (check_time ? 0 : X509_V_FLAG_NO_CHECK_TIME));
  // The common name is not a host name, so name constraints do not apply to it.
  X509_VERIFY_PARAM_set_hostflags(X509_STORE_CTX_get0_param(check.get()), X509_CHECK_FLAG_NEVER_CHECK_SUBJECT);
  if (!go_rules::verify(*check, role == TlsRole::kServer ? XKU_SSL_CLIENT : XKU_SSL_SERVER)) {
    const int code = X509_STORE_CTX_get_error(check.get());
    return CertificateRejection{
        .code = code, .reason = describe(*chain.front()) + " is not trusted: " + X509_verify_cert_error_string(code)};
  }
  const STACK_OF(X509)* const found = X509_STORE_CTX_get0_chain(check.get());
  CertificateChain path;
  path.reserve(static_cast<size_t>(sk_X509_num(found)));
  for (int i = 0; i < sk_X509_num(found); ++i) path.push_back(share_certificate(sk_X509_value(found, i)));
  chain = std::move(path);
  return std::nullopt;
}

// The CRL file is trusted configuration, as in etcd: its signatures and dates are not checked, and a CA needs no list.
std::optional<CertificateRejection> Credentials::find_revoked(const CertificateChain& chain) const {
  for (const Certificate& certificate : chain) {
    for (const auto& list : material_.revocations) {
      X509_REVOKED* entry = nullptr;
      if (X509_CRL_get0_by_cert(list.get(), &entry, certificate.get()) != 1) continue;
      return CertificateRejection{
          .code = X509_V_ERR_CERT_REVOKED, .reason = describe(*certificate) + " is revoked", .revoked = true};
    }
  }
  return std::nullopt;
}

std::optional<CertificateRejection> Credentials::check_names(X509& leaf, const std::string& host) const {
  const auto reject = [&](const std::string& reason) {
    return CertificateRejection{.code = X509_V_ERR_CERT_REJECTED, .reason = describe(leaf) + reason};
  };
  if (!host.empty() && !is_valid_for(leaf, host)) return reject(" is not valid for " + host);
  const auto& names = options_.allowed_common_names;
  if (!names.empty() && std::find(names.begin(), names.end(), common_name(leaf)) == names.end()) {
    return reject(" does not have an allowed common name");
  }
  const auto& hosts = options_.allowed_hostnames;
  const auto matches = [&](const std::string& allowed) { return is_valid_for(leaf, allowed); };
  if (!hosts.empty() && std::none_of(hosts.begin(), hosts.end(), matches)) {
    return reject(" is not valid for an allowed host name");
  }
  return std::nullopt;
}

}  // namespace http
