// TLS of one port: loads its files, reloads them when they change, and creates the session of each connection
// (tls_session.h). OpenSSL works directly on the socket, because Asio's stream keeps 34 KiB of buffers per connection.
#pragma once

#include <atomic>
#include <chrono>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <thread>
#include <vector>

#include "base/result.h"
#include "base/thread.h"
#include "tls/tls_options.h"

namespace http {

class Credentials;
class TlsSession;
struct TlsMaterial;

// Thread-safe. Files are read by a thread of its own, so a slow file system does not stall connections.
class Tls : public std::enable_shared_from_this<Tls> {
 public:
  // Errors name the file.
  static Result<std::shared_ptr<Tls>> load(TlsOptions options);
  ~Tls();
  Tls(const Tls&) = delete;
  Tls& operator=(const Tls&) = delete;

  // The socket stays the caller's and must be open whenever the session is used. Null: out of memory.
  std::unique_ptr<TlsSession> accept(int socket, bool prefer_http2 = false);
  // The server's certificate must be valid for `host`, unless that is empty.
  std::unique_ptr<TlsSession> connect(int socket, const std::string& host);

  // Runs every `reload_period`. Each certificate with its key, the CAs and the CRLs are replaced independently; one
  // that cannot be used is logged and tried again, and its previous version stays active.
  void reload() EXCLUDES(reload_mutex_, mutex_);
  bool verifies_servers() const { return options_.verify_servers; }
  bool reload_failing() const { return reload_failing_; }

  std::shared_ptr<const Credentials> credentials() const EXCLUDES(mutex_);
  uint64_t generation() const { return generation_; }  // incremented after the credentials change

  // In Unix seconds, the earliest in each file; nothing if the file is not configured or has no such date.
  struct Expiry {
    std::optional<int64_t> cert = {};
    std::optional<int64_t> client_cert = {};
    std::optional<int64_t> ca = {};
    std::optional<int64_t> crl = {};  // the next update
  };
  Expiry expiry() const;

  // Logs a failed handshake with a client; rate limited.
  void refused(const std::string& client, const std::string& why) EXCLUDES(mutex_);

 private:
  // Files that are replaced together.
  struct Source {
    struct File {
      std::string path;
      std::string expected;      // for messages: "a certificate in PEM"
      std::string content = {};  // of the active version
    };
    std::vector<File> files;
    std::function<Status(const std::vector<File>&, TlsMaterial&, bool reloading)> parse;
    std::string error = {};  // of the last attempt
  };

  explicit Tls(TlsOptions options) : options_(std::move(options)) {}
  static std::vector<Source> sources_of(const TlsOptions& options);
  Result<bool> reload(Source& source, std::shared_ptr<const Credentials>& credentials) const;
  void watch() EXCLUDES(reload_mutex_, mutex_);

  const TlsOptions options_;
  Mutex reload_mutex_;
  std::vector<Source> sources_ GUARDED_BY(reload_mutex_);
  std::atomic<bool> reload_failing_{false};
  std::atomic<uint64_t> generation_{0};

  mutable Mutex mutex_;
  std::shared_ptr<const Credentials> credentials_ GUARDED_BY(mutex_);
  std::chrono::steady_clock::time_point next_log_ GUARDED_BY(mutex_);
  bool stopping_ GUARDED_BY(mutex_) = false;
  Condition stop_;
  std::thread watcher_;
};

struct SelfSigned {
  std::string cert_file;
  std::string key_file;
};
// --auto-tls: a key and a certificate for `hosts` (names and addresses) that it signs itself, in `folder`, which is
// made. Existing files are reused. A certificate is renewed, for the same key, on its last day: any earlier would only
// shorten the life of the copies that clients trust. Thread-safe.
Result<SelfSigned> self_signed(const std::string& folder, const std::vector<std::string>& hosts, int years);

}  // namespace http
