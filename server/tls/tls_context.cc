#include "tls/tls_context.h"

#include <openssl/err.h>
#include <openssl/pem.h>
#include <openssl/ssl.h>
#include <sys/socket.h>
#include <sys/stat.h>

#include <cstring>

#include "base/check.h"
#include "base/log.h"
#include "tls/tls_session.h"

namespace http {
namespace {

constexpr std::chrono::seconds kTlsLogInterval{30};  // between repeated warnings

auto refuse(const std::string& file, const std::string& what) {
  const auto error = ERR_peek_error();
  const char* why = ERR_SYSTEM_ERROR(error) ? std::strerror(ERR_GET_REASON(error)) : ERR_reason_error_string(error);
  ERR_clear_error();
  return fail(Code::kInvalidArgument, file + ": " + what + (why != nullptr ? std::string(": ") + why : ""));
}

// http/1.1 for whoever has it, as the JSON gateway speaks nothing else; gRPC's clients have h2 alone. (etcd takes h2
// from both.)
int choose_protocol(SSL*, const unsigned char** out, unsigned char* out_size, const unsigned char* in, unsigned in_size,
                    void*) {
  static constexpr unsigned char kKnown[] = "\x08http/1.1\x02h2";
  unsigned char* chosen = nullptr;
  const int found = SSL_select_next_proto(&chosen, out_size, kKnown, sizeof(kKnown) - 1, in, in_size);
  *out = chosen;
  return found == OPENSSL_NPN_NEGOTIATED ? SSL_TLSEXT_ERR_OK : SSL_TLSEXT_ERR_ALERT_FATAL;
}

// OpenSSL's own writes with write(), which kills the process by SIGPIPE when the client is gone.
// This BIO only writes. Its data is the connection's socket BIO, which reads.
BIO_METHOD* socket_method() {
  static BIO_METHOD* const made = [] {
    BIO_METHOD* method = BIO_meth_new(BIO_get_new_index() | BIO_TYPE_SOURCE_SINK, "socket writer");
    CHECK(method != nullptr);
    BIO_meth_set_ctrl(method, [](BIO*, int command, long, void*) { return command == BIO_CTRL_FLUSH ? 1L : 0L; });
    BIO_meth_set_write(method, [](BIO* bio, const char* data, int size) {
      BIO_clear_retry_flags(bio);
      int socket = -1;
      BIO_get_fd(static_cast<BIO*>(BIO_get_data(bio)), &socket);
      const auto sent = static_cast<int>(::send(socket, data, static_cast<size_t>(size), MSG_NOSIGNAL | MSG_DONTWAIT));
      if (sent < 0 && BIO_sock_should_retry(sent) != 0) BIO_set_retry_write(bio);
      return sent;
    });
    return method;
  }();
  return made;
}

void set_modes(SSL_CTX* context) {
  SSL_CTX_set_options(context, SSL_OP_NO_RENEGOTIATION | SSL_OP_NO_COMPRESSION | SSL_OP_CIPHER_SERVER_PREFERENCE |
                                   SSL_OP_IGNORE_UNEXPECTED_EOF);
  SSL_CTX_set_mode(context,
                   SSL_MODE_RELEASE_BUFFERS | SSL_MODE_ENABLE_PARTIAL_WRITE | SSL_MODE_ACCEPT_MOVING_WRITE_BUFFER);
  SSL_CTX_set_read_ahead(context, 1);
  // Clients resume with tickets; nothing is kept here for those that do not come back.
  SSL_CTX_set_session_cache_mode(context, SSL_SESS_CACHE_OFF);
  constexpr unsigned char kName[] = "conclave";
  SSL_CTX_set_session_id_context(context, kName, sizeof(kName) - 1);
  SSL_CTX_set_default_passwd_cb(context, [](char*, int, int, void*) { return 0; });  // else it asks the terminal
  SSL_CTX_set_alpn_select_cb(context, choose_protocol, nullptr);
}

}  // namespace

Result<std::shared_ptr<Tls>> Tls::load(TlsOptions options) {
  if (options.cert_file.empty()) return fail(Code::kInvalidArgument, "https needs a certificate and its key");
  std::shared_ptr<Tls> tls(new Tls(std::move(options)));
  MutexLock lock(tls->mutex_);
  tls->stamp_ = tls->stamp();
  TRY_ASSIGN(tls->context_, tls->read());
  return tls;
}

Result<Tls::Context> Tls::read() const {
  ERR_clear_error();
  const Context context(SSL_CTX_new(TLS_server_method()), SSL_CTX_free);
  CHECK(context != nullptr, "out of memory");
  const auto number = [](TlsVersion version) { return version == TlsVersion::k1_2 ? TLS1_2_VERSION : TLS1_3_VERSION; };
  SSL_CTX_set_min_proto_version(context.get(), number(options_.min_version));
  SSL_CTX_set_max_proto_version(context.get(), number(options_.max_version));
  set_modes(context.get());
  if (SSL_CTX_use_certificate_chain_file(context.get(), options_.cert_file.c_str()) != 1) {
    return refuse(options_.cert_file, "cannot be read as a certificate in PEM");
  }
  if (SSL_CTX_use_PrivateKey_file(context.get(), options_.key_file.c_str(), SSL_FILETYPE_PEM) != 1 ||
      SSL_CTX_check_private_key(context.get()) != 1) {
    return refuse(options_.key_file, "cannot be read as the key of " + options_.cert_file + " in PEM");
  }
  if (options_.trusted_ca_file.empty() && !options_.client_cert_auth) return context;
  SSL_CTX_set_verify(context.get(), SSL_VERIFY_PEER | SSL_VERIFY_FAIL_IF_NO_PEER_CERT, nullptr);
  if (options_.trusted_ca_file.empty()) {
    SSL_CTX_set_default_verify_paths(context.get());
    return context;
  }
  STACK_OF(X509_NAME)* const names = SSL_load_client_CA_file(options_.trusted_ca_file.c_str());
  if (names == nullptr || SSL_CTX_load_verify_file(context.get(), options_.trusted_ca_file.c_str()) != 1) {
    sk_X509_NAME_pop_free(names, X509_NAME_free);
    return refuse(options_.trusted_ca_file, "cannot be read as certificates of CAs in PEM");
  }
  SSL_CTX_set_client_CA_list(context.get(), names);
  return context;
}

std::string Tls::stamp() const {
  std::string all;
  for (const std::string* file : {&options_.cert_file, &options_.key_file, &options_.trusted_ca_file}) {
    struct stat found {};
    if (file->empty() || ::stat(file->c_str(), &found) != 0) continue;
    for (const int64_t part :
         {static_cast<int64_t>(found.st_ino), static_cast<int64_t>(found.st_size),
          static_cast<int64_t>(found.st_mtim.tv_sec), static_cast<int64_t>(found.st_mtim.tv_nsec)}) {
      all += std::to_string(part) + " ";
    }
  }
  return all;
}

// Certificate and key are rarely replaced in one step: until they fit each other, the old ones are used.
void Tls::refresh() {
  const auto now = std::chrono::steady_clock::now();
  if (now < next_look_) return;
  next_look_ = now + options_.look_period;
  std::string stamp = this->stamp();
  if (stamp == stamp_) return;
  stamp_ = std::move(stamp);
  auto context = read();
  if (!context) {
    return log_warn("the new TLS files cannot be used; the old ones stay in use", {{"error", context.error().message}});
  }
  context_ = std::move(*context);
  log_info("the TLS files have changed: new connections use them", {{"cert_file", options_.cert_file}});
}

std::unique_ptr<TlsSession> Tls::accept(int socket) {
  Context context;
  {
    MutexLock lock(mutex_);
    refresh();
    context = context_;
  }
  SSL* const ssl = SSL_new(context.get());  // holds on to the context
  BIO* const reader = BIO_new_socket(socket, BIO_NOCLOSE);
  BIO* const writer = BIO_new(socket_method());
  if (ssl == nullptr || reader == nullptr || writer == nullptr) {
    BIO_free(writer);
    BIO_free(reader);
    SSL_free(ssl);
    return nullptr;
  }
  BIO_set_data(writer, reader);
  BIO_set_init(writer, 1);
  SSL_set_bio(ssl, reader, writer);
  SSL_set_accept_state(ssl);
  return std::make_unique<TlsSession>(ssl);
}

void Tls::refused(const std::string& client, const std::string& why) {
  {
    MutexLock lock(mutex_);
    const auto now = std::chrono::steady_clock::now();
    if (now < next_log_) return;
    next_log_ = now + kTlsLogInterval;
  }
  log_warn("a client's TLS handshake failed", {{"client", client}, {"error", why}});
}

}  // namespace http
