#include "tls/tls_session.h"

#include <openssl/err.h>
#include <openssl/ssl.h>
#include <sys/socket.h>

#include <algorithm>

#include "base/check.h"

namespace http {
namespace {

constexpr size_t kTicketChainBytesMax = size_t{16} * 1024;  // a session with a longer chain may fail to resume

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

}  // namespace

// OpenSSL does not verify the certificate of a resumed session, and its tickets hold only the leaf. These callbacks add
// the rest of the chain to each ticket and verify it again before the ticket is accepted.
struct TlsSession::Callbacks {
  static TlsSession& session_of(SSL* ssl) { return *static_cast<TlsSession*>(SSL_get_app_data(ssl)); }

  static int verify(X509_STORE_CTX* check, void* /*data*/) {
    TlsSession& session =
        session_of(static_cast<SSL*>(X509_STORE_CTX_get_ex_data(check, SSL_get_ex_data_X509_STORE_CTX_idx())));
    CertificateChain chain = {share_certificate(X509_STORE_CTX_get0_cert(check))};
    const STACK_OF(X509)* const presented = X509_STORE_CTX_get0_untrusted(check);
    for (int i = 0; i < sk_X509_num(presented); ++i) chain.push_back(share_certificate(sk_X509_value(presented, i)));
    if (auto rejection = session.credentials_->verify(chain, session.role_, session.host_)) {
      X509_STORE_CTX_set_error(check, rejection->code);
      session.error_ = std::move(rejection->reason);
      return 0;
    }
    session.verified_ = std::move(chain);
    return 1;
  }

  static int choose_protocol(SSL* ssl, const unsigned char** out, unsigned char* out_size, const unsigned char* in,
                             unsigned in_size, void* /*data*/) {
    const std::string_view known = session_of(ssl).prefers_http2_ ? "\x02h2\x08http/1.1" : "\x08http/1.1\x02h2";
    unsigned char* chosen = nullptr;
    const int found = SSL_select_next_proto(&chosen, out_size, reinterpret_cast<const unsigned char*>(known.data()),
                                            static_cast<unsigned>(known.size()), in, in_size);
    *out = chosen;
    return found == OPENSSL_NPN_NEGOTIATED ? SSL_TLSEXT_ERR_OK : SSL_TLSEXT_ERR_ALERT_FATAL;
  }

  static int write_ticket(SSL* ssl, void* /*data*/) {
    const CertificateChain& chain = session_of(ssl).verified_;
    std::string issuers;
    // The last one is the trusted CA, which verification finds in the store.
    for (size_t i = 1; i + 1 < chain.size(); ++i) {
      unsigned char* der = nullptr;
      const int size = i2d_X509(chain[i].get(), &der);
      if (size > 0) issuers.append(reinterpret_cast<const char*>(der), static_cast<size_t>(size));
      OPENSSL_free(der);
    }
    if (issuers.size() > kTicketChainBytesMax) issuers.clear();
    return SSL_SESSION_set1_ticket_appdata(SSL_get_session(ssl), issuers.data(), issuers.size());
  }

  static SSL_TICKET_RETURN read_ticket(SSL* ssl, SSL_SESSION* resumed, const unsigned char* /*key_name*/,
                                       size_t /*key_name_size*/, SSL_TICKET_STATUS status, void* /*data*/) {
    const bool decrypted = status == SSL_TICKET_SUCCESS || status == SSL_TICKET_SUCCESS_RENEW;
    if (!decrypted || SSL_SESSION_get0_peer(resumed) == nullptr) return SSL_TICKET_RETURN_IGNORE_RENEW;
    CertificateChain chain = {share_certificate(SSL_SESSION_get0_peer(resumed))};
    void* issuers = nullptr;
    size_t size = 0;
    SSL_SESSION_get0_ticket_appdata(resumed, &issuers, &size);
    const auto* at = static_cast<const unsigned char*>(issuers);
    for (const unsigned char* const end = at + size; at != end;) {
      chain.emplace_back(d2i_X509(nullptr, &at, end - at), X509_free);
      if (chain.back() == nullptr) return SSL_TICKET_RETURN_IGNORE_RENEW;
    }
    TlsSession& session = session_of(ssl);
    if (session.credentials_->verify(chain, session.role_, session.host_)) {
      ERR_clear_error();  // the full handshake follows
      return SSL_TICKET_RETURN_IGNORE_RENEW;
    }
    session.verified_ = std::move(chain);
    return status == SSL_TICKET_SUCCESS ? SSL_TICKET_RETURN_USE : SSL_TICKET_RETURN_USE_RENEW;
  }
};

void TlsSession::require_certificates(SSL_CTX* context) {
  SSL_CTX_set_verify(context, SSL_VERIFY_PEER | SSL_VERIFY_FAIL_IF_NO_PEER_CERT, nullptr);
  SSL_CTX_set_cert_verify_callback(context, Callbacks::verify, nullptr);
  SSL_CTX_set_session_ticket_cb(context, Callbacks::write_ticket, Callbacks::read_ticket, nullptr);
}

void TlsSession::negotiate_protocols(SSL_CTX* context) {
  SSL_CTX_set_alpn_select_cb(context, Callbacks::choose_protocol, nullptr);
}

// The generation is read before the credentials, so a concurrent reload is never missed.
TlsSession::TlsSession(std::shared_ptr<Tls> tls, TlsRole role, std::string host)
    : tls_(std::move(tls)),
      role_(role),
      host_(std::move(host)),
      opened_generation_(tls_->generation()),
      checked_generation_(opened_generation_),
      credentials_(tls_->credentials()),
      ssl_(SSL_new(credentials_->context(role))) {}

std::unique_ptr<TlsSession> TlsSession::open(std::shared_ptr<Tls> tls, int socket, TlsRole role, std::string host) {
  std::unique_ptr<TlsSession> session(new TlsSession(std::move(tls), role, std::move(host)));
  SSL* const ssl = session->ssl_;
  BIO* const reader = BIO_new_socket(socket, BIO_NOCLOSE);
  BIO* const writer = BIO_new(socket_method());
  if (ssl == nullptr || reader == nullptr || writer == nullptr || SSL_set_app_data(ssl, session.get()) != 1) {
    BIO_free(writer);
    BIO_free(reader);
    return nullptr;
  }
  BIO_set_data(writer, reader);
  BIO_set_init(writer, 1);
  SSL_set_bio(ssl, reader, writer);
  if (role == TlsRole::kServer) {
    SSL_set_accept_state(ssl);
    return session;
  }
  SSL_set_connect_state(ssl);
  std::string name = session->host_;
  if (name.ends_with('.')) name.pop_back();
  if (!name.empty() && !is_ip_address(name)) SSL_set_tlsext_host_name(ssl, name.c_str());
  return session;
}

TlsSession::~TlsSession() { SSL_free(ssl_); }

TlsSession::State TlsSession::state_of(int result) {
  switch (SSL_get_error(ssl_, result)) {
    case SSL_ERROR_NONE:
      return State::kOpen;
    case SSL_ERROR_WANT_WRITE:
    case SSL_ERROR_WANT_READ:
      return State::kBlocked;
    case SSL_ERROR_ZERO_RETURN:
      return State::kEnded;
    default: {
      broken_ = true;
      const char* why = ERR_reason_error_string(ERR_peek_last_error());
      if (error_.empty()) error_ = why != nullptr ? why : "the connection is lost";
      return State::kFailed;
    }
  }
}

TlsSession::State TlsSession::read_state_of(int result) {
  last_ = state_of(result);
  // Sticky: OpenSSL re-enters the handshake state for key updates and after errors.
  established_ = established_ || last_ == State::kOpen || SSL_is_init_finished(ssl_) != 0;
  wants_write_ = last_ == State::kBlocked && SSL_want_write(ssl_);
  return last_;
}

TlsSession::State TlsSession::handshake() {
  ERR_clear_error();
  return read_state_of(SSL_do_handshake(ssl_));
}

TlsSession::State TlsSession::peek(char& first) {
  ERR_clear_error();
  return read_state_of(SSL_peek(ssl_, &first, 1));
}

TlsSession::State TlsSession::read(char* to, size_t size, size_t& done) {
  done = 0;
  last_ = State::kOpen;
  while (done < size && last_ == State::kOpen) {
    ERR_clear_error();  // of whatever session of this thread had one
    size_t some = 0;
    read_state_of(SSL_read_ex(ssl_, to + done, size - done, &some));
    done += some;
  }
  if (done == 0) return last_;
  if (last_ != State::kBlocked) last_ = State::kOpen;  // asked again, it says how it ended
  return State::kOpen;
}

TlsSession::State TlsSession::write(std::string_view bytes, size_t& done) {
  ERR_clear_error();
  done = 0;
  return state_of(SSL_write_ex(ssl_, bytes.data(), std::min(bytes.size(), kTlsRecordBytes), &done));
}

void TlsSession::close() {
  if (closed_ || broken_ || !established()) return;
  closed_ = true;
  ERR_clear_error();
  (void)SSL_shutdown(ssl_);
}

const X509* TlsSession::verified_certificate() const {
  return established_ && !verified_.empty() ? verified_.front().get() : nullptr;
}

const std::optional<CertificateRejection>& TlsSession::recheck() {
  const uint64_t generation = tls_->generation();
  if (generation == checked_generation_ || !established_) return rejection_;
  checked_generation_ = generation;
  credentials_ = tls_->credentials();  // also releases the old CRLs
  if (verified_.empty()) return rejection_;
  if (auto rejection = credentials_->reverify(verified_, role_)) rejection_ = std::move(rejection);
  return rejection_;
}

}  // namespace http
