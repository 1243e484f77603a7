#include "cmd/check_command.h"

#include <unistd.h>

#include <algorithm>
#include <filesystem>
#include <iostream>

#include "base/log_files.h"
#include "base/world.h"
#include "cmd/access_control.h"
#include "cmd/descriptors.h"
#include "cmd/directory_checks.h"
#include "cmd/etcd_files.h"
#include "cmd/tls_setup.h"
#include "rpc/access/audit_stream.h"
#include "tls/credentials.h"

namespace {

class CheckReport {
 public:
  // Returns whether `result` is a success.
  template <class Outcome>
  bool require(const Outcome& result) {
    if (!result) error(result.error().message);
    return result.has_value();
  }
  void error(const std::string& text) {
    failed_ = true;
    std::cerr << "error: " << text << '\n';
  }
  static void warning(const std::string& text) { std::cerr << "warning: " << text << '\n'; }
  bool failed() const { return failed_; }

 private:
  bool failed_ = false;
};

enum class OutputKind : uint8_t {
  kDirectory,
  kLog,       // any file but a directory
  kAuditLog,  // a regular file
};

Status check_writable(const std::string& flag, const std::string& path, OutputKind kind) {
  namespace fs = std::filesystem;
  if (path.empty()) return {};
  std::error_code ignored;
  const fs::path target = fs::absolute(path, ignored);
  fs::path nearest = target;
  while (!fs::exists(nearest, ignored) && nearest.has_relative_path()) nearest = nearest.parent_path();
  const auto refuse = [&](const fs::path& at, const char* cause) {
    return fail(Code::kFailedPrecondition, "cannot use " + flag + " " + path + ": " + at.string() + cause);
  };
  const bool is_directory = fs::is_directory(nearest, ignored);
  if (nearest != target || kind == OutputKind::kDirectory) {
    if (!is_directory) return refuse(nearest, " is not a directory");
  } else if (is_directory || (kind == OutputKind::kAuditLog && !fs::is_regular_file(target, ignored))) {
    return refuse(target, " is not a regular file");
  }
  if (::access(nearest.c_str(), is_directory ? W_OK | X_OK : W_OK) != 0)
    return refuse(nearest, " is not writable by this user");
  return {};
}

// A start creates the directories of the other outputs, but not that of the audit log.
Status check_audit_log(const config::Options& options) {
  if (rpc::AuditStream::is_named_by(options.audit_log)) return {};
  TRY(check_writable("--audit-log", options.audit_log, OutputKind::kAuditLog));
  const std::string parent = std::filesystem::path(options.audit_log).parent_path();
  std::vector<std::string> created = log_files(options.log);
  created.insert(created.end(), {options.data_dir, options.wal_dir, options.backup_dir});
  const auto is_inside = [&](const std::string& path) { return (path + "/").starts_with(parent + "/"); };
  std::error_code ignored;
  if (parent.empty() || std::filesystem::exists(parent, ignored) || std::ranges::any_of(created, is_inside)) return {};
  return fail(Code::kFailedPrecondition,
              "cannot use --audit-log " + options.audit_log + ": " + parent + " does not exist");
}

bool has_etcd_data_directory(config::Options options) {
  options.wal_dir.clear();
  std::vector<std::string> warnings;
  return !refuse_etcd_directory(options, warnings);
}

void check_client_certificate(const config::Options& options, CheckReport& report) {
  const auto settings = client_tls(options, AutoTls::kSkip);
  const auto has_tls = [](const std::vector<Url>& urls) { return std::ranges::any_of(urls, &Url::is_secure); };
  const bool used = has_tls(options.listen_client_urls) || has_tls(options.listen_client_http_urls) ||
                    has_tls(options.listen_metrics_urls);
  if (!report.require(settings) || !used) return;
  const auto tls = http::Tls::load(*settings);
  if (!report.require(tls) || options.cert_file.empty()) return;
  const http::Certificate leaf = (*tls)->credentials()->material().server.chain.front();
  if (const auto problem = http::validity_problem(*leaf)) report.error(options.cert_file + ": " + *problem);
  for (const Url& url : options.advertise_client_urls) {
    if (url.is_secure() && !url.is_socket() && !http::is_valid_for(*leaf, url.host)) {
      CheckReport::warning(options.cert_file + " is not valid for the advertised client URL " + url.text);
    }
  }
}

// Verifies this member's certificates as a peer with the same settings would.
void check_peer_certificates(const config::Options& options, CheckReport& report) {
  const auto tls = load_peer_tls(options, AutoTls::kSkip);
  if (!report.require(tls) || options.peer_cert_file.empty()) return;
  const auto credentials = (*tls)->credentials();
  const auto verify = [&](http::CertificateChain chain, http::TlsRole verifier, const std::string& host,
                          const std::string& what) {
    const auto rejection = credentials->verify(chain, verifier, host);
    if (!rejection) return;
    const std::string text = "peers with the same TLS settings would refuse " + what + ": " + rejection->reason;
    if (options.initial_cluster.size() > 1) return report.error(text);
    CheckReport::warning(text);
  };
  const http::TlsMaterial& own = credentials->material();
  for (const Url& url : options.initial_advertise_peer_urls) {
    if (!url.is_secure()) continue;
    verify(own.server.chain, http::TlsRole::kClient, url.is_socket() ? "" : url.host,
           options.peer_cert_file + " as a server certificate");
  }
  const bool mutual = options.peer_client_cert_auth || !options.peer_trusted_ca_file.empty();
  if (!mutual || std::ranges::none_of(options.listen_peer_urls, &Url::is_secure)) return;
  const bool separate = !own.client.chain.empty();
  verify(separate ? own.client.chain : own.server.chain, http::TlsRole::kServer, "",
         (separate ? options.peer_client_cert_file : options.peer_cert_file) + " as a client certificate");
}

}  // namespace

int check_command(config::Parsed& parsed, Status (*check_flags)(config::Parsed&)) {
  const config::Options& options = parsed.options;
  CheckReport report;
  // Expected before a migration, while etcd still runs.
  const Status own_data = refuse_etcd_directory(options, parsed.warnings);
  if (!own_data && has_etcd_data_directory(options)) {
    std::cerr << "note: " << own_data.error().message << '\n';
  } else {
    report.require(own_data);  // --data-dir was changed for the migration, but --wal-dir was not
  }
  report.require(check_flags(parsed));
  for (const std::string& warning : parsed.warnings) CheckReport::warning(warning);
  report.require(own_descriptors(options));
  check_client_certificate(options, report);
  check_peer_certificates(options, report);
  report.require(AccessControl(options, real_world()).load_token_keys());
  for (const std::string& file : log_files(options.log))
    report.require(check_writable("--log-outputs", file, OutputKind::kLog));
  report.require(check_audit_log(options));
  report.require(check_writable("--backup-dir", options.backup_dir, OutputKind::kDirectory));
  if (own_data) {
    report.require(check_writable("--data-dir", options.data_dir, OutputKind::kDirectory));
    report.require(check_writable("--wal-dir", options.wal_dir, OutputKind::kDirectory));
    report.require(check_directories(real_disk(), options));
  }
  if (report.failed()) return 1;
  std::cout << "the configuration is valid" << (own_data ? "\n" : "; migrate etcd's data before starting\n");
  return 0;
}
