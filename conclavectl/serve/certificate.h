// The TLS certificate of an HTTP server, reloaded when its files change.
#pragma once

#include <absl/synchronization/mutex.h>
#include <absl/synchronization/notification.h>
#include <gnutls/gnutls.h>

#include <memory>
#include <thread>

#include "serve/http_server.h"

namespace serve {

class Certificate {
 public:
  using Credentials = std::shared_ptr<gnutls_certificate_credentials_st>;

  // Throws std::runtime_error if the initial pair is unusable.
  explicit Certificate(TlsOptions options);
  ~Certificate() { stop_.Notify(); }

  // The last usable pair. A TLS session must keep the pointer until it ends. Thread-safe; never waits for the disk.
  Credentials current() const ABSL_LOCKS_EXCLUDED(mutex_);

 private:
  void follow_files();
  void renew(const KeyPair& pair) ABSL_LOCKS_EXCLUDED(mutex_);

  const TlsOptions options_;
  mutable absl::Mutex mutex_;
  Credentials current_ ABSL_GUARDED_BY(mutex_);
  absl::Notification stop_;
  std::jthread thread_;
};

}  // namespace serve
