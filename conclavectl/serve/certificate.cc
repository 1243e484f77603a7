#include "serve/certificate.h"

#include <absl/time/clock.h>
#include <gnutls/x509.h>

#include <stdexcept>
#include <string>
#include <utility>

#include "serve/mutex_lock.h"

namespace serve {
namespace {

constexpr absl::Duration kReloadInterval = absl::Milliseconds(500);

void require_gnutls(int result) {
  if (result >= 0) return;
  throw std::runtime_error(
      std::string("the TLS certificate and key must be PEM files that belong together, and the key must have no "
                  "password: ") +
      gnutls_strerror(result));
}

gnutls_datum_t as_datum(const std::string& text) {
  return {reinterpret_cast<unsigned char*>(const_cast<char*>(text.data())), static_cast<unsigned>(text.size())};
}

// gnutls_certificate_set_x509_key_mem() leaks memory if a later certificate of the chain is malformed.
void require_whole_chain(const gnutls_datum_t& text) {
  gnutls_x509_crt_t* chain = nullptr;
  unsigned length = 0;
  require_gnutls(gnutls_x509_crt_list_import2(&chain, &length, &text, GNUTLS_X509_FMT_PEM, 0));
  for (unsigned i = 0; i < length; ++i) gnutls_x509_crt_deinit(chain[i]);
  gnutls_free(chain);
}

Certificate::Credentials parse_key_pair(const KeyPair& pair) {
  gnutls_certificate_credentials_t allocated = nullptr;
  require_gnutls(gnutls_certificate_allocate_credentials(&allocated));
  Certificate::Credentials credentials(allocated, gnutls_certificate_free_credentials);
  const gnutls_datum_t chain = as_datum(pair.certificate);
  const gnutls_datum_t key = as_datum(pair.key);
  require_whole_chain(chain);
  require_gnutls(gnutls_certificate_set_x509_key_mem(allocated, &chain, &key, GNUTLS_X509_FMT_PEM));
  return credentials;
}

void require_valid_now(const Certificate::Credentials& credentials) {
  gnutls_datum_t encoded{};
  require_gnutls(gnutls_certificate_get_crt_raw(credentials.get(), 0, 0, &encoded));
  gnutls_x509_crt_t leaf = nullptr;
  require_gnutls(gnutls_x509_crt_init(&leaf));
  const std::unique_ptr<gnutls_x509_crt_int, decltype(&gnutls_x509_crt_deinit)> owner(leaf, gnutls_x509_crt_deinit);
  require_gnutls(gnutls_x509_crt_import(leaf, &encoded, GNUTLS_X509_FMT_DER));
  const std::time_t now = absl::ToTimeT(absl::Now());
  if (now < gnutls_x509_crt_get_activation_time(leaf)) throw std::runtime_error("the new one is not valid yet");
  if (now > gnutls_x509_crt_get_expiration_time(leaf)) throw std::runtime_error("the new one has expired");
}

}  // namespace

Certificate::Certificate(TlsOptions options) : options_(std::move(options)), current_(parse_key_pair(options_.pair)) {
  if (options_.reread) thread_ = std::jthread([this] { follow_files(); });
}

Certificate::Credentials Certificate::current() const {
  const MutexLock lock(mutex_);
  return current_;
}

void Certificate::follow_files() {
  KeyPair active = options_.pair;
  KeyPair previous = active;
  std::string reported;
  while (!stop_.WaitForNotificationWithTimeout(kReloadInterval)) {
    try {
      const KeyPair pair = options_.reread();
      // The files must be the same twice: a chain that is still being written can look complete.
      if (std::exchange(previous, pair) != pair) continue;
      if (pair != active) {
        renew(pair);
        active = pair;
        options_.log("reloaded the TLS certificate");
      }
      reported.clear();
    } catch (const std::exception& error) {
      if (std::exchange(reported, error.what()) != error.what())
        options_.log("Warning: cannot reload the TLS certificate, so the previous one stays in use: " + reported);
    }
  }
}

void Certificate::renew(const KeyPair& pair) {
  Credentials credentials = parse_key_pair(pair);
  require_valid_now(credentials);
  const MutexLock lock(mutex_);
  current_ = std::move(credentials);
}

}  // namespace serve
