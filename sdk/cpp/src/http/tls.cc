#include "http/tls.h"

#include <openssl/crypto.h>
#include <openssl/err.h>
#include <openssl/ssl.h>
#include <openssl/x509v3.h>
#include <sys/eventfd.h>
#include <unistd.h>

#include <boost/asio/buffer.hpp>
#include <cerrno>
#include <cstdlib>
#include <exception>
#include <stdexcept>
#include <string>

#include "http/go_rules.h"
#include "runtime/exhaustion.h"

namespace conclave::inline v1::internal {

using boost::asio::buffer;
using boost::asio::ssl::context;

namespace {

// Precedes each use of OpenSSL. Other threads may still make calls while the program exits, so OpenSSL must not clean
// up then. The option has no effect if the application has already initialized OpenSSL.
void keep_openssl_at_exit() { ::OPENSSL_init_crypto(OPENSSL_INIT_NO_ATEXIT, nullptr); }

// OpenSSL reads its configuration once per process, and silently goes without it if the file cannot be opened.
bool descriptor_is_free() {
  const int probe = ::eventfd(0, EFD_CLOEXEC);
  if (probe < 0) return !out_of_descriptors(errno);
  ::close(probe);
  return true;
}

// The OpenSSL of a release archive or wheel looks in Debian's directory, which other distributions do not have.
// Returns false if the bundle could not be read for lack of a descriptor, which OpenSSL does not report.
bool trust_system_authorities(context& context) {
  errno = 0;
  context.set_default_verify_paths();
  if (out_of_descriptors(errno)) return false;
  if (std::getenv(X509_get_default_cert_file_env()) != nullptr ||
      std::getenv(X509_get_default_cert_dir_env()) != nullptr || ::access(X509_get_default_cert_file(), F_OK) == 0 ||
      ::access(X509_get_default_cert_dir(), F_OK) == 0) {
    return true;
  }
  SSL_CTX_load_verify_locations(context.native_handle(), "/etc/ssl/certs/ca-certificates.crt", nullptr);
  const bool complete = !out_of_descriptors(errno);
  SSL_CTX_load_verify_locations(context.native_handle(), nullptr, "/etc/ssl/certs");
  ERR_clear_error();  // a system may have either or neither
  return complete;
}

int verify_like_go(X509_STORE_CTX* check, void* /*data*/) { return go_rules::verify(*check, XKU_SSL_SERVER) ? 1 : 0; }

// OpenSSL decodes a certificate's extensions at its first use. If handshakes do that concurrently, an application's
// ThreadSanitizer reports a race, because it cannot see the library's atomics.
void decode_trusted_certificates(SSL_CTX* raw) {
  const auto* const objects = X509_STORE_get0_objects(SSL_CTX_get_cert_store(raw));
  ERR_set_mark();
  for (int i = 0; i < sk_X509_OBJECT_num(objects); ++i) {
    X509* const certificate = X509_OBJECT_get0_X509(sk_X509_OBJECT_value(objects, i));
    if (certificate != nullptr) X509_get_extension_flags(certificate);
  }
  ERR_pop_to_mark();
}

}  // namespace

void set_up(context& context, const TlsTexts& texts) {
  SSL_CTX* const raw = context.native_handle();
  SSL_CTX_set_min_proto_version(raw, TLS1_2_VERSION);
  if (!texts.ca.empty()) {
    SSL_CTX_set_cert_store(raw, X509_STORE_new());  // instead of the system's authorities
    context.add_certificate_authority(buffer(texts.ca));
    if (sk_X509_OBJECT_num(X509_STORE_get0_objects(SSL_CTX_get_cert_store(raw))) == 0)
      throw std::runtime_error("there is no certificate in the CA file");
    // Every certificate in the file is a trust anchor, also an intermediate CA without its root.
    X509_VERIFY_PARAM_set_flags(SSL_CTX_get0_param(raw), X509_V_FLAG_PARTIAL_CHAIN);
  }
  go_rules::find_issuers_by_signature(*SSL_CTX_get_cert_store(raw));
  SSL_CTX_set_cert_verify_callback(raw, verify_like_go, nullptr);
  if (texts.certificate.empty()) return;
  // A key with a password would be asked for on the terminal.
  context.set_password_callback([](std::size_t, context::password_purpose) { return std::string(); });
  context.use_certificate_chain(buffer(texts.certificate));
  context.use_private_key(buffer(texts.key), context::pem);
  if (SSL_CTX_check_private_key(raw) != 1) throw std::runtime_error("the key does not belong to the certificate");
}

void require_server_name(context& context, const std::string& name) {
  X509_VERIFY_PARAM* const parameters = SSL_CTX_get0_param(context.native_handle());
  if (X509_VERIFY_PARAM_set1_ip_asc(parameters, name.c_str()) == 1) return;
  if (X509_VERIFY_PARAM_set1_host(parameters, name.data(), name.size()) != 1)
    throw std::runtime_error("the TLS server name is invalid");
}

std::string certificate_problem(const SSL* connection, const std::string& name) {
  const long result = SSL_get_verify_result(connection);
  if (result == X509_V_OK) return {};
  // Asio's check of the name sets no reason.
  if (result == X509_V_ERR_UNSPECIFIED) return ": the server's certificate is not valid for " + name;
  return std::string(": ") + X509_verify_cert_error_string(result);
}

std::shared_ptr<context> TlsContextCache::get(const std::shared_ptr<const TlsTexts>& texts) {
  const MutexGuard lock(mutex_);
  if (texts == texts_) return context_;
  keep_openssl_at_exit();
  const auto fresh = std::make_shared<context>(context::tls_client);
  const bool complete = !texts->ca.empty() || trust_system_authorities(*fresh);
  set_up(*fresh, *texts);
  decode_trusted_certificates(fresh->native_handle());
  if (!complete) return fresh;  // the next connection tries again
  texts_ = texts;
  return context_ = fresh;
}

std::shared_ptr<TlsContextCache> make_tls_context_cache() { return std::make_shared<TlsContextCache>(); }

Status check(const TlsTexts& texts) {
  if (!descriptor_is_free()) return fail(Code::kResourceExhausted, "tls: cannot set up OpenSSL: too many open files");
  keep_openssl_at_exit();
  try {
    context trial(context::tls_client);
    set_up(trial, texts);
    return {};
  } catch (const std::exception& e) {
    return fail(Code::kInvalidArgument, std::string("tls: ") + e.what());
  }
}

}  // namespace conclave::inline v1::internal
