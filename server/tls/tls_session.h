// One TLS connection over a nonblocking socket. Its handshake runs within read() or handshake(). Between two messages
// it keeps no buffers: an idle connection costs what OpenSSL needs for the keys. One thread at a time.
#pragma once

#include <cstddef>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "tls/credentials.h"
#include "tls/tls_context.h"

namespace http {

inline constexpr size_t kTlsRecordBytes = size_t{16} * 1024;  // maximum plaintext in one record

class TlsSession {
 public:
  // For Tls. Null: out of memory.
  static std::unique_ptr<TlsSession> open(std::shared_ptr<Tls> tls, int socket, TlsRole role, std::string host);
  // For Credentials: the sessions of this context verify the remote certificate, also when they resume.
  static void require_certificates(SSL_CTX* context);
  static void negotiate_protocols(SSL_CTX* context);  // ALPN, for servers

  ~TlsSession();
  TlsSession(const TlsSession&) = delete;
  TlsSession& operator=(const TlsSession&) = delete;

  enum class State {
    kOpen,
    kBlocked,  // nothing more until the socket is ready
    kEnded,    // the remote side will send nothing more
    kFailed,
  };
  void prefer_http2() { prefers_http2_ = true; }  // if the client also offers http/1.1
  State handshake();                              // kOpen: established
  // Decrypts what has come, at most `size` bytes, and says how many. kOpen: there may be more without the socket being
  // readable; ask again.
  State read(char* to, size_t size, size_t& done);
  State peek(char& first);  // the byte that read() returns next
  // What the last read() ended with.
  bool may_have_more() const { return last_ == State::kOpen; }
  bool wants_write() const { return wants_write_; }  // to go on with the handshake

  // Encrypts the beginning of `bytes`, one record at most. After kBlocked the same bytes, and at least as many, must
  // come again.
  State write(std::string_view bytes, size_t& done);

  const std::string& error() const { return error_; }  // after kFailed
  bool established() const { return established_; }    // the handshake is over
  void close();  // tells the remote side that nothing more comes, if that is possible at once

  // Null before the handshake is over, and if no certificate was verified.
  const X509* verified_certificate() const;
  // Whether the CAs or CRLs that were reloaded since the handshake reject the remote certificate. A rejection is
  // permanent. Cheap if the files are unchanged since the last call.
  const std::optional<CertificateRejection>& recheck();
  // Some file was reloaded after this session began.
  bool outdated() const { return opened_generation_ != tls_->generation(); }

 private:
  struct Callbacks;

  TlsSession(std::shared_ptr<Tls> tls, TlsRole role, std::string host);
  State state_of(int result);
  State read_state_of(int result);

  const std::shared_ptr<Tls> tls_;
  const TlsRole role_;
  const std::string host_;
  const uint64_t opened_generation_;
  uint64_t checked_generation_;
  std::shared_ptr<const Credentials> credentials_;  // of the handshake
  SSL* const ssl_;
  CertificateChain verified_;  // up to the trusted CA
  std::optional<CertificateRejection> rejection_;
  State last_ = State::kBlocked;
  bool prefers_http2_ = false;
  bool wants_write_ = false;
  bool established_ = false;
  bool broken_ = false;
  std::string error_;
  bool closed_ = false;
};

}  // namespace http
