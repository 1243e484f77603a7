// TLS of the client port: the certificates, read again when their files change, and from them the session of each
// connection (tls_session.h). OpenSSL over the connection's own socket: Asio's stream for it keeps 34 KiB of buffers
// for every connection, idle or not.
#pragma once

#include <chrono>
#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "base/result.h"
#include "base/thread.h"

typedef struct ssl_ctx_st SSL_CTX;

namespace http {

class TlsSession;

enum class TlsVersion : uint8_t { k1_2, k1_3 };

struct TlsOptions {
  std::string cert_file = {};  // PEM: the server's certificate, then those between it and its CA
  std::string key_file = {};   // PEM, without a password
  // Clients need a certificate that one of these signed. Empty: with `client_cert_auth` one of the system's CAs, else
  // nobody asks for a certificate.
  std::string trusted_ca_file = {};
  bool client_cert_auth = false;
  TlsVersion min_version = TlsVersion::k1_2;
  TlsVersion max_version = TlsVersion::k1_3;
  std::chrono::milliseconds look_period{1000};  // at the files, while connections come
};

class Tls {
 public:
  // Errors name the file.
  static Result<std::shared_ptr<Tls>> load(TlsOptions options);

  // The server's side of a connection over an accepted socket, which stays the caller's and must outlive it. Any
  // thread. Null: out of memory.
  std::unique_ptr<TlsSession> accept(int socket) EXCLUDES(mutex_);
  // Logs, now and then, that a client got no further than the handshake. Any thread.
  void refused(const std::string& client, const std::string& why) EXCLUDES(mutex_);

 private:
  using Context = std::shared_ptr<SSL_CTX>;
  explicit Tls(TlsOptions options) : options_(std::move(options)) {}
  Result<Context> read() const;
  std::string stamp() const;        // differs when a file has changed
  void refresh() REQUIRES(mutex_);  // if it is time to look

  const TlsOptions options_;
  Mutex mutex_;
  Context context_ GUARDED_BY(mutex_);
  std::string stamp_ GUARDED_BY(mutex_);
  std::chrono::steady_clock::time_point next_look_ GUARDED_BY(mutex_);
  std::chrono::steady_clock::time_point next_log_ GUARDED_BY(mutex_);
};

struct SelfSigned {
  std::string cert_file;
  std::string key_file;
};
// --auto-tls: a key and a certificate for `hosts` (names and addresses) that it signs itself, in `folder`, which is
// made. What lies there already is used again.
Result<SelfSigned> self_signed(const std::string& folder, const std::vector<std::string>& hosts, int years);

}  // namespace http
