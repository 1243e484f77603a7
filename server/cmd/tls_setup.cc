#include "cmd/tls_setup.h"

#include <unistd.h>

#include <algorithm>
#include <functional>
#include <limits>
#include <utility>

#include "base/log.h"
#include "tls/cipher_suites.h"

namespace {

using UrlLists = std::initializer_list<const std::vector<config::Url>*>;

http::TlsOptions common_tls(const config::Options& from) {
  return {.min_version = static_cast<http::TlsVersion>(from.tls_min_version),
          .max_version = static_cast<http::TlsVersion>(from.tls_max_version),
          .cipher_suites = from.cipher_suites};
}

Status use_self_signed(const config::Options& from, const std::string& port, UrlLists lists, http::TlsOptions& to) {
  std::vector<std::string> hosts;
  for (const auto* urls : lists) {
    for (const config::Url& url : *urls) {
      if (!url.is_socket() && std::find(hosts.begin(), hosts.end(), url.host) == hosts.end()) hosts.push_back(url.host);
    }
  }
  const auto generate = std::bind_front(http::self_signed, from.data_dir + "/fixtures/" + port, hosts,
                                        static_cast<int>(from.self_signed_cert_years));
  TRY_ASSIGN(auto made, generate());
  to.before_reload = [generate, made, failing = false]() mutable {
    // Files that were moved or deleted, perhaps with the data directory, are not created again.
    if (::access(made.cert_file.c_str(), R_OK) != 0 || ::access(made.key_file.c_str(), R_OK) != 0) return;
    const auto renewed = generate();
    if (!std::exchange(failing, !renewed) && failing) {
      log_error("cannot renew the self-signed certificate; retrying", {{"error", renewed.error().message}});
    }
  };
  to.cert_file = std::move(made.cert_file);
  to.key_file = std::move(made.key_file);
  return {};
}

bool has_secure_peer(const config::Options& options) {
  return std::any_of(options.initial_cluster.begin(), options.initial_cluster.end(), [](const auto& member) {
    return std::any_of(member.peer_urls.begin(), member.peer_urls.end(),
                       [](const Url& url) { return url.is_secure(); });
  });
}

}  // namespace

Result<http::TlsOptions> client_tls(const config::Options& options, AutoTls auto_tls) {
  TRY(http::openssl_cipher_list(options.cipher_suites));  // also when no port uses TLS
  http::TlsOptions to = common_tls(options);
  to.cert_file = options.cert_file;
  to.key_file = options.key_file;
  to.trusted_ca_file = options.trusted_ca_file;
  to.crl_file = options.client_crl_file;
  to.allowed_hostnames = options.client_cert_allowed_hostnames;
  to.client_cert_auth = options.client_cert_auth;
  if (options.cert_file.empty() && options.auto_tls && auto_tls == AutoTls::kGenerate) {
    TRY(use_self_signed(options, "client",
                        {&options.listen_client_urls, &options.listen_client_http_urls, &options.advertise_client_urls},
                        to));
  }
  return to;
}

Result<std::shared_ptr<http::Tls>> load_peer_tls(const config::Options& options, AutoTls auto_tls) {
  http::TlsOptions to = common_tls(options);
  if (options.peer_cert_file.empty() && options.peer_auto_tls) {
    if (auto_tls == AutoTls::kGenerate) {
      TRY(use_self_signed(options, "peer", {&options.listen_peer_urls, &options.initial_advertise_peer_urls}, to));
    }
    to.verify_servers = false;
    return http::Tls::load(std::move(to));
  }
  if (options.peer_cert_file.empty() && options.peer_client_cert_file.empty() && options.peer_trusted_ca_file.empty() &&
      !has_secure_peer(options)) {
    return std::shared_ptr<http::Tls>();
  }
  to.cert_file = options.peer_cert_file;
  to.key_file = options.peer_key_file;
  to.client_cert_file = options.peer_client_cert_file;
  to.client_key_file = options.peer_client_key_file;
  to.trusted_ca_file = options.peer_trusted_ca_file;
  to.crl_file = options.peer_crl_file;
  to.allowed_common_names = options.peer_cert_allowed_cns;
  to.allowed_hostnames = options.peer_cert_allowed_hostnames;
  to.client_cert_auth = options.peer_client_cert_auth;
  return http::Tls::load(std::move(to));
}

void add_tls_metrics(metrics::Registry& registry, const std::string& port, const std::shared_ptr<http::Tls>& tls) {
  if (tls == nullptr) return;
  using Expiry = http::Tls::Expiry;
  const auto add_expiry = [&](const char* file, std::optional<int64_t> Expiry::*member) {
    if (!(tls->expiry().*member)) return;
    const auto read = [tls, member] {
      const std::optional<int64_t> seconds = tls->expiry().*member;
      return seconds ? static_cast<double>(*seconds) : std::numeric_limits<double>::infinity();
    };
    registry.gauge("conclave_tls_expiry_timestamp_seconds",
                   "Earliest expiry date in an active TLS file (for a CRL, the next update), in Unix seconds.", read,
                   {{"port", port}, {"file", file}});
  };
  add_expiry("cert", &Expiry::cert);
  add_expiry("client_cert", &Expiry::client_cert);
  add_expiry("ca", &Expiry::ca);
  add_expiry("crl", &Expiry::crl);
  registry.gauge("conclave_tls_reload_failing",
                 "1 while a TLS file cannot be used and its previous version stays active.",
                 [tls] { return tls->reload_failing() ? 1.0 : 0.0; }, {{"port", port}});
}
