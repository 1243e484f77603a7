#include "http/tls.h"

#include <openssl/crypto.h>
#include <openssl/ssl.h>

#include <boost/asio/buffer.hpp>
#include <exception>
#include <stdexcept>
#include <string>

namespace conclave::inline v1::internal {

using boost::asio::buffer;
using boost::asio::ssl::context;

namespace {
// Threads of the program may still call while it ends: OpenSSL is not cleaned up before them.
[[maybe_unused]] const int openssl_kept = ::OPENSSL_init_crypto(OPENSSL_INIT_NO_ATEXIT, nullptr);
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

Status check(const TlsTexts& texts) {
  try {
    context trial(context::tls_client);
    set_up(trial, texts);
    return {};
  } catch (const std::exception& e) {
    return fail(Code::kInvalidArgument, std::string("tls: ") + e.what());
  }
}

}  // namespace conclave::inline v1::internal
