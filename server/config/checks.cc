// The rules between flags, in etcd's words where it has them (server/embed/config.go, server/config/config.go).
#include <algorithm>
#include <charconv>
#include <format>

#include "config/duration.h"
#include "config/flag.h"
#include "config/initial_cluster.h"

namespace config {

namespace {

constexpr uint32_t kWriteBytesMax = 16 << 20;  // raft::kWireEntryBytesMax

bool is_ip_address(const std::string& host) {
  const auto all = [&](std::string_view characters) { return host.find_first_not_of(characters) == std::string::npos; };
  if (host.find(':') != std::string::npos) return all("0123456789abcdefABCDEF:.");
  int parts = 0;
  for (std::string_view rest = host; parts < 4; ++parts) {
    uint8_t part = 0;
    const size_t dot = rest.find('.');
    const std::string_view digits = rest.substr(0, dot);
    const auto [end, error] = std::from_chars(digits.data(), digits.data() + digits.size(), part);
    if (digits.empty() || error != std::errc() || end != digits.data() + digits.size()) return false;
    if (dot == std::string_view::npos) return parts == 3;
    rest.remove_prefix(dot + 1);
  }
  return false;
}

Status check_listen(std::string_view flag, const std::vector<Url>& urls) {
  for (const Url& url : urls) {
    if (!url.is_socket() && url.host != "localhost" && !is_ip_address(url.host)) {
      return refuse(std::string(flag) + ": expected an IP address or localhost in URL for binding (" + url.text + ")");
    }
  }
  return {};
}

// The settings with which one port verifies the certificates of its clients.
struct Verification {
  std::string_view prefix;  // of the port's flags
  std::string_view urls_flag;
  bool requested = false;  // by any of them
  bool has_ca = false;
  bool uses_tls = false;
};

Status check_verification(const Verification& port) {
  if (!port.requested || (port.has_ca && port.uses_tls)) return {};
  const std::string cause =
      port.uses_tls ? std::format("{}trusted-ca-file is not set, so no CA decides which are valid; set it", port.prefix)
                    : std::format("{} has no https URL, so every caller would be served; use https", port.urls_flag);
  return refuse(
      std::format("{}client-cert-auth or a related flag requires client certificates, but {}", port.prefix, cause));
}

// As etcd, whose certificates are for all URLs of clients together.
Status check_tls(Draft& draft) {
  Options& options = draft.options;
  if (options.cert_file.empty() != options.key_file.empty()) {
    return refuse("KeyFile and CertFile must both be present[key: " + options.key_file +
                  ", cert: " + options.cert_file + "] (--key-file, --cert-file)");
  }
  if (options.tls_min_version > options.tls_max_version) {
    return refuse("--tls-min-version is above --tls-max-version");
  }
  if (options.tls_min_version == TlsVersion::k1_3 && !options.cipher_suites.empty()) {
    return refuse(
        "cipher suites cannot be configured when only TLS1.3 is enabled (--cipher-suites, --tls-min-version)");
  }
  for (const std::string& origin : options.cors) {
    if (origin == "*" || origin.contains("://")) continue;
    draft.warnings.push_back("--cors " + origin + " has no scheme, so it matches no web page; write https://" + origin);
  }
  const bool has_files = !options.cert_file.empty();
  if (has_files && options.auto_tls) draft.warnings.push_back("--auto-tls has no effect: --cert-file is given");
  std::vector<Url> urls = options.listen_client_urls;
  urls.append_range(options.listen_client_http_urls);
  const bool has_secure_client_url = std::ranges::any_of(urls, &Url::is_secure);
  urls.append_range(options.listen_metrics_urls);
  for (const Url& url : urls) {
    if (url.is_secure() && !has_files && !options.auto_tls) {
      return refuse("TLS key/cert (--cert-file, --key-file) must be provided for client url " + url.text +
                    " with HTTPS scheme");
    }
    if (!url.is_secure() && (has_files || options.client_cert_auth)) {
      draft.warnings.push_back(url.text +
                               " is not encrypted: --cert-file, --key-file and --client-cert-auth do not apply to it");
    }
  }
  return check_verification(
      {.prefix = "--",
       .urls_flag = "--listen-client-urls",
       .requested = options.client_cert_auth || !options.trusted_ca_file.empty() || !options.client_crl_file.empty() ||
                    !options.client_cert_allowed_hostnames.empty(),
       .has_ca = !options.trusted_ca_file.empty(),
       // Without --client-cert-auth, the other flags may be meant for the metrics port alone.
       .uses_tls = options.client_cert_auth ? has_secure_client_url : std::ranges::any_of(urls, &Url::is_secure)});
}

Status check_advertised(std::string_view flag, const std::vector<Url>& urls) {
  for (const Url& url : urls) {
    if (!url.is_socket() && url.host.empty()) {
      return refuse(std::string(flag) + " \"" + join(urls) + "\" must be \"host:port\" (unexpected empty host (" +
                    url.text + "))");
    }
  }
  return {};
}

Status check_peer_tls(Draft& draft) {
  const Options& options = draft.options;
  if (options.peer_cert_file.empty() != options.peer_key_file.empty()) {
    return refuse("KeyFile and CertFile must both be present[key: " + options.peer_key_file +
                  ", cert: " + options.peer_cert_file + "] (--peer-key-file, --peer-cert-file)");
  }
  if (options.peer_client_cert_file.empty() != options.peer_client_key_file.empty()) {
    return refuse(
        "ClientKeyFile and ClientCertFile must both be present or both absent (--peer-client-key-file, "
        "--peer-client-cert-file)");
  }
  if (!options.peer_cert_allowed_cns.empty() && !options.peer_cert_allowed_hostnames.empty()) {
    return refuse(
        "AllowedCNs and AllowedHostnames are mutually exclusive (--peer-cert-allowed-cn, "
        "--peer-cert-allowed-hostname)");
  }
  const bool has_files = !options.peer_cert_file.empty();
  const bool verifies = options.peer_client_cert_auth || !options.peer_trusted_ca_file.empty() ||
                        !options.peer_crl_file.empty() || !options.peer_cert_allowed_cns.empty() ||
                        !options.peer_cert_allowed_hostnames.empty();
  if (options.peer_auto_tls && has_files)
    draft.warnings.push_back("--peer-auto-tls has no effect: --peer-cert-file is given");
  if (options.peer_auto_tls && !has_files && (verifies || !options.peer_client_cert_file.empty())) {
    return refuse(
        "--peer-auto-tls verifies no peer, so the other peer TLS flags would have no effect; remove them, or set "
        "--peer-cert-file and --peer-key-file");
  }
  for (const Url& url : options.listen_peer_urls) {
    if (url.is_secure() && !has_files && !options.peer_auto_tls) {
      return refuse(
          "cannot listen on TLS for " + url.text +
          ": KeyFile and CertFile are not presented (--peer-key-file, --peer-cert-file); set them or --peer-auto-tls");
    }
    if (!url.is_secure() && (has_files || verifies || options.peer_auto_tls)) {
      draft.warnings.push_back(url.text +
                               " is not encrypted and accepts any peer: the peer TLS flags do not apply to it");
    }
  }
  return check_verification({.prefix = "--peer-",
                             .urls_flag = "--listen-peer-urls",
                             .requested = verifies,
                             .has_ca = !options.peer_trusted_ca_file.empty(),
                             .uses_tls = std::ranges::any_of(options.listen_peer_urls, &Url::is_secure)});
}

bool is_loopback(const Url& url) {
  return url.host == "localhost" || url.host == "::1" || url.host.starts_with("127.");
}

void warn_of_mistakes(Draft& draft) {
  const Options& options = draft.options;
  if (options.initial_cluster.size() < 2) return;
  if (options.name == Options{}.name) {
    draft.warnings.push_back(
        "--name is \"default\": give each member a unique name, or their URLs are treated as one member's");
  }
  const auto all_loopback = [](const std::vector<Url>& urls) {
    return std::all_of(urls.begin(), urls.end(), is_loopback);
  };
  if (all_loopback(options.listen_peer_urls) && !all_loopback(options.initial_advertise_peer_urls)) {
    draft.warnings.push_back("--listen-peer-urls " + join(options.listen_peer_urls) +
                             " accepts connections from this machine only, but the member advertises " +
                             join(options.initial_advertise_peer_urls) +
                             "; listen on http://0.0.0.0:2380 or on an address that peers can reach");
  }
}

Status read_initial_cluster(std::string_view text, std::vector<InitialMember>& members) {
  TRY_ASSIGN(auto read, parse_initial_cluster(text));
  for (const InitialMember& member : read) {
    TRY(check_advertised("--initial-cluster", member.peer_urls));
  }
  if (!read.empty()) members = std::move(read);
  return {};
}

Status make_cluster(Draft& draft) {
  Options& options = draft.options;
  options.initial_cluster = {{options.name, options.initial_advertise_peer_urls}};
  options.initial_cluster_legal = read_initial_cluster(draft.initial_cluster, options.initial_cluster);
  warn_of_mistakes(draft);
  return {};
}

Result<AutoCompaction> make_auto_compaction(std::string_view mode, std::string_view retention) {
  AutoCompaction made;
  const auto number = parse_number(retention);
  if (number && *number == 0) return made;
  if (mode == "revision") {
    if (!number || *number < 0) {
      return refuse("--auto-compaction-retention: illegal value \"" + std::string(retention) +
                    "\"; legal with --auto-compaction-mode=revision: a number of revisions, 0 for none");
    }
    return AutoCompaction{.mode = AutoCompaction::Mode::kRevision, .revisions = *number};
  }
  std::optional<std::chrono::nanoseconds> period;
  constexpr int64_t kHoursMax = int64_t{24} * 365 * 100;
  if (number && *number >= 0 && *number <= kHoursMax) period = std::chrono::hours(*number);
  if (!number) period = parse_duration(retention);
  if (!period || period->count() < 0) {
    return refuse(
        "--auto-compaction-retention: illegal value \"" + std::string(retention) +
        "\"; legal with --auto-compaction-mode=periodic: whole hours (5) or a duration (5m, 1h30m), 0 for none");
  }
  if (period->count() == 0) return made;
  return AutoCompaction{.mode = AutoCompaction::Mode::kPeriodic, .period = *period, .revisions = 0};
}

Status fill_defaults(Draft& draft) {
  Options& options = draft.options;
  const auto fill = [](std::vector<Url>& urls, std::string_view url) -> Status {
    if (!urls.empty()) return {};
    TRY_ASSIGN(urls, parse_urls(url));
    return {};
  };
  TRY(fill(options.listen_client_urls, "http://localhost:2379"));
  TRY(fill(options.advertise_client_urls, "http://localhost:2379"));
  TRY(fill(options.listen_peer_urls, "http://localhost:2380"));
  TRY(fill(options.initial_advertise_peer_urls, "http://localhost:2380"));
  if (options.data_dir.empty()) options.data_dir = options.name + ".etcd";
  return {};
}

}  // namespace

Status check(Draft& draft) {
  Options& options = draft.options;
  // Ports of a listener that was moved are not guessed: clients would be sent to a server that is not there.
  if (draft.listen_client_urls_given && !draft.advertise_client_urls_given) {
    return refuse("--advertise-client-urls is required when --listen-client-urls is set explicitly");
  }
  TRY(fill_defaults(draft));
  TRY(check_listen("--listen-client-urls", options.listen_client_urls));
  TRY(check_listen("--listen-client-http-urls", options.listen_client_http_urls));
  TRY(check_listen("--listen-metrics-urls", options.listen_metrics_urls));
  TRY(check_tls(draft));
  TRY(check_peer_tls(draft));
  TRY(check_listen("--listen-peer-urls", options.listen_peer_urls));
  TRY(check_advertised("--advertise-client-urls", options.advertise_client_urls));
  TRY(check_advertised("--initial-advertise-peer-urls", options.initial_advertise_peer_urls));
  const std::string heartbeat = std::to_string(options.heartbeat_interval.count());
  const std::string election = std::to_string(options.election_timeout.count());
  if (5 * options.heartbeat_interval > options.election_timeout) {
    return refuse("--election-timeout[" + election + "ms] should be at least as 5 times as --heartbeat-interval[" +
                  heartbeat + "ms]");
  }
  if (options.backup_dir.empty() && !draft.needs_backup_dir.empty()) {
    return refuse(std::string(draft.needs_backup_dir) + " requires --backup-dir");
  }
  if (!options.audit_log.empty() && options.audit_log_max_files == 0) {
    return refuse("--audit-log requires an --audit-log-max-files of at least 1");
  }
  if (options.max_request_bytes > kWriteBytesMax) {
    draft.warnings.push_back("--max-request-bytes " + std::to_string(options.max_request_bytes) +
                             " applies to reads only: writes are capped at " + std::to_string(kWriteBytesMax) +
                             " bytes (16 MiB), the size of a Raft log entry");
  }
  TRY(make_cluster(draft));
  TRY_ASSIGN(options.auto_compaction,
             make_auto_compaction(draft.auto_compaction_mode, draft.auto_compaction_retention));
  return {};
}

}  // namespace config
