// TLS, authentication, audit and HTTP access flags.
#include <algorithm>
#include <limits>

#include "base/text.h"
#include "config/flag_table.h"

namespace config {

namespace {

constexpr std::string_view kClientTls = "Client TLS";
constexpr std::string_view kPeerTls = "Peer TLS";
constexpr std::string_view kAllTls = "Client and peer TLS";
constexpr std::string_view kAccess = "Authentication and access";
constexpr std::string_view kAudit = "Audit";

constexpr std::string_view kPath = "a file path";
constexpr std::string_view kBoolean = "true or false";
constexpr std::string_view kList = "a comma-separated list";

// "" is for the default.
Store store_tls_version(TlsVersion Options::*member) {
  return [=](Draft& draft, std::string_view value) -> Result<bool> {
    if (!value.empty()) draft.options.*member = value == "TLS1.3" ? TlsVersion::k1_3 : TlsVersion::k1_2;
    return value.empty() || value == "TLS1.2" || value == "TLS1.3";
  };
}

// Items are trimmed; empty items are dropped.
std::vector<std::string> split_list(std::string_view text) {
  std::vector<std::string> items = split_at(',', text);
  for (std::string& item : items) item = trimmed(item);
  std::erase(items, "");
  return items;
}

// A value that has only separators is refused: treating it as "no restriction" would hide a mistake.
Store store_list(std::vector<std::string> Options::*member) {
  return [=](Draft& draft, std::string_view value) -> Result<bool> {
    draft.options.*member = split_list(value);
    return value.empty() || !(draft.options.*member).empty();
  };
}

// "*" allows everything, which is stored as an empty list.
Store store_allow_list(std::vector<std::string> Options::*member) {
  return [=](Draft& draft, std::string_view value) -> Result<bool> {
    std::vector<std::string>& items = draft.options.*member;
    TRY_ASSIGN(const bool legal, store_list(member)(draft, value));
    if (std::find(items.begin(), items.end(), "*") != items.end()) items.clear();
    return legal;
  };
}

Result<bool> store_token_ttl(Draft& draft, std::string_view value) {
  const auto seconds = parse_number(value);
  if (!seconds || *seconds < 0 || *seconds > std::numeric_limits<int32_t>::max()) return false;
  draft.options.auth_token_ttl = *seconds == 0 ? Options{}.auth_token_ttl : std::chrono::seconds(*seconds);
  return true;
}

}  // namespace

std::vector<Flag> security_flags() {
  return {
      works(kClientTls, "cert-file", Kind::kText, "", "Server TLS certificate (PEM); reloaded when the file changes.",
            "a file path", store_text(&Options::cert_file, true)),
      works(kClientTls, "key-file", Kind::kText, "", "Private key for --cert-file (unencrypted PEM).", "a file path",
            store_text(&Options::key_file, true)),
      works(kClientTls, "client-cert-auth", Kind::kSwitch, "false",
            "Require a TLS certificate from clients, and use its common name as the user.", "true or false",
            store_switch(&Options::client_cert_auth)),
      works(kClientTls, "trusted-ca-file", Kind::kText, "",
            "CA certificates (PEM) for verifying clients; makes client certificates mandatory.", "a file path",
            store_text(&Options::trusted_ca_file, true)),
      works(kClientTls, "auto-tls", Kind::kSwitch, "false",
            "Generate a self-signed certificate in the data directory unless --cert-file is set.", "true or false",
            store_switch(&Options::auto_tls)),
      works(kClientTls, "client-crl-file", Kind::kText, "", "Revocation lists (PEM or DER) for client certificates.",
            kPath, store_text(&Options::client_crl_file, true)),
      works(kClientTls, "client-cert-allowed-hostname", Kind::kText, "",
            "Comma-separated host names or IP addresses; a client certificate must be valid for one of them.", kList,
            store_list(&Options::client_cert_allowed_hostnames)),

      works(kPeerTls, "peer-cert-file", Kind::kText, "", "Peer TLS certificate (PEM); reloaded when the file changes.",
            kPath, store_text(&Options::peer_cert_file, true)),
      works(kPeerTls, "peer-key-file", Kind::kText, "", "Private key for --peer-cert-file (unencrypted PEM).", kPath,
            store_text(&Options::peer_key_file, true)),
      works(kPeerTls, "peer-client-cert-file", Kind::kText, "",
            "Certificate (PEM) for outgoing peer connections (empty: --peer-cert-file).", kPath,
            store_text(&Options::peer_client_cert_file, true)),
      works(kPeerTls, "peer-client-key-file", Kind::kText, "",
            "Private key for --peer-client-cert-file (unencrypted PEM).", kPath,
            store_text(&Options::peer_client_key_file, true)),
      works(kPeerTls, "peer-client-cert-auth", Kind::kSwitch, "false",
            "Require a TLS certificate from connecting peers.", kBoolean,
            store_switch(&Options::peer_client_cert_auth)),
      works(kPeerTls, "peer-trusted-ca-file", Kind::kText, "",
            "CA certificates (PEM) for verifying peers; implies --peer-client-cert-auth.", kPath,
            store_text(&Options::peer_trusted_ca_file, true)),
      works(kPeerTls, "peer-crl-file", Kind::kText, "", "Revocation lists (PEM or DER) for peer certificates.", kPath,
            store_text(&Options::peer_crl_file, true)),
      works(kPeerTls, "peer-cert-allowed-cn", Kind::kText, "",
            "Comma-separated common names; a peer certificate must have one of them.", kList,
            store_list(&Options::peer_cert_allowed_cns)),
      works(kPeerTls, "peer-cert-allowed-hostname", Kind::kText, "",
            "Comma-separated host names or IP addresses; a peer certificate must be valid for one of them.", kList,
            store_list(&Options::peer_cert_allowed_hostnames)),
      works(kPeerTls, "peer-skip-client-san-verification", Kind::kSwitch, "false",
            "Do not match a connecting peer's address against the alternative names in its certificate.", kBoolean,
            store_switch(&Options::peer_skip_client_san_verification)),
      works(kPeerTls, "peer-auto-tls", Kind::kSwitch, "false",
            "Generate a self-signed certificate unless --peer-cert-file is set; peers are not verified.", kBoolean,
            store_switch(&Options::peer_auto_tls)),

      works(kAllTls, "self-signed-cert-validity", Kind::kNumber, "100",
            "Validity of the --auto-tls and --peer-auto-tls certificates in years.", "a whole number from 1 to 100",
            store_number(&Options::self_signed_cert_years, 1, 100)),
      works(kAllTls, "tls-min-version", Kind::kText, "TLS1.2", "Minimum TLS version.", "TLS1.2 or TLS1.3",
            store_tls_version(&Options::tls_min_version)),
      works(kAllTls, "tls-max-version", Kind::kText, "TLS1.3", "Maximum TLS version.", "TLS1.2 or TLS1.3",
            store_tls_version(&Options::tls_max_version)),
      works(kAllTls, "cipher-suites", Kind::kText, "",
            "Comma-separated TLS 1.2 cipher suites, by their Go names (empty: ECDHE with AES-GCM or ChaCha20).", kList,
            store_list(&Options::cipher_suites)),

      works(kAccess, "require-auth", Kind::kSwitch, "false",
            "Refuse data requests until authentication is enabled, and refuse to disable it.", kBoolean,
            store_switch(&Options::require_auth)),
      works(kAccess, "auth-token", Kind::kText, "simple", "Token type and its options: simple, or jwt,KEY=VALUE,...",
            "simple, or jwt with options", store_text(&Options::auth_token, true)),
      works(kAccess, "auth-token-ttl", Kind::kNumber, "300", "Lifetime of a simple token in seconds (0: the default).",
            "whole seconds from 0 to 2147483647", store_token_ttl),
      works(kAccess, "bcrypt-cost", Kind::kNumber, "10", "Cost factor for hashing passwords.",
            "a whole number from 4 to 31", store_number(&Options::bcrypt_cost, 4, 31)),
      works(kAccess, "cors", Kind::kText, "",
            "Comma-separated origins that browsers may send requests from, or * for all.", kList,
            store_list(&Options::cors)),
      works(kAccess, "host-whitelist", Kind::kText, "*",
            "Comma-separated host names accepted in the Host header of unencrypted HTTP requests.", kList,
            store_allow_list(&Options::host_whitelist)),

      works(kAudit, "audit-log", Kind::kText, "", "File for the audit log (empty: no audit log).", kPath,
            store_text(&Options::audit_log, true)),
      works(kAudit, "audit-log-max-bytes", Kind::kNumber, "104857600",
            "Size in bytes at which the audit log is rotated.", "whole bytes from 1",
            store_number(&Options::audit_log_max_bytes, 1, std::numeric_limits<int64_t>::max())),
      works(kAudit, "audit-log-max-files", Kind::kNumber, "10", "Number of rotated audit log files to keep.",
            "a whole number from 0 to 10000", store_number(&Options::audit_log_max_files, 0, 10'000)),
  };
}

}  // namespace config
