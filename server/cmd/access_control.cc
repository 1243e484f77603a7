#include "cmd/access_control.h"

#include <arpa/inet.h>
#include <strings.h>

#include <algorithm>

#include "base/check.h"
#include "base/log.h"
#include "config/duration.h"

namespace {

Result<Bytes> read_key_file(Disk& disk, const std::string& path) {
  constexpr size_t kKeyBytesMax = 1 << 20;
  TRY_ASSIGN(const auto file, disk.open(path, OpenMode::kRead));
  Bytes content(kKeyBytesMax + 1, '\0');
  TRY_ASSIGN(const size_t size, file->read(0, std::as_writable_bytes(std::span(content))));
  if (size > kKeyBytesMax) return fail(Code::kInvalidArgument, path + ": is too large to be a key");
  return content.substr(0, size);
}

bool is_local(const Url& url) {
  if (url.is_socket() || strcasecmp(url.host.c_str(), "localhost") == 0) return true;
  if (in_addr v4{}; inet_pton(AF_INET, url.host.c_str(), &v4) == 1) return ntohl(v4.s_addr) >> 24 == IN_LOOPBACKNET;
  in6_addr v6{};
  return inet_pton(AF_INET6, url.host.c_str(), &v6) == 1 && IN6_IS_ADDR_LOOPBACK(&v6);
}

struct Exposure {
  const char* label;
  const char* warning;
};
constexpr Exposure kClientWithoutAuthentication{
    "client_without_authentication",
    "client listener has no authentication: any host that reaches it can read and change all data; enable "
    "authentication or --client-cert-auth"};
constexpr Exposure kClientWithoutTls{
    "client_without_tls", "client listener has no TLS: passwords and tokens cross the network in plain text"};
constexpr Exposure kPeerWithoutAuthentication{"peer_without_authentication",
                                              "peer listener has no authentication: any host that reaches it can act "
                                              "as a member; use https with --peer-client-cert-auth"};

struct OpenListener {
  const Exposure* kind;
  std::string url;
};

std::vector<OpenListener> open_listeners(const config::Options& options, const auth::State& state) {
  std::vector<OpenListener> open;
  const bool client_certificates = options.client_cert_auth || !options.trusted_ca_file.empty();
  for (const auto* urls : {&options.listen_client_urls, &options.listen_client_http_urls}) {
    for (const Url& url : *urls) {
      if (is_local(url) || (url.is_secure() && (client_certificates || state.enabled()))) continue;
      open.push_back({state.enabled() ? &kClientWithoutTls : &kClientWithoutAuthentication, url.text});
    }
  }
  const bool peer_certificates = options.peer_client_cert_auth || !options.peer_trusted_ca_file.empty();
  for (const Url& url : options.listen_peer_urls) {
    if (!is_local(url) && !(url.is_secure() && peer_certificates))
      open.push_back({&kPeerWithoutAuthentication, url.text});
  }
  return open;
}

}  // namespace

Status AccessControl::load_token_keys() {
  const std::string& value = options_.auth_token;
  std::string type = value;
  std::erase(type, ' ');
  if (type.empty() || strcasecmp(type.c_str(), "simple") == 0) return {};
  const auto read = [this](const std::string& path) { return read_key_file(world_.disk, path); };
  TRY_ASSIGN(jwt_, auth::Jwt::create(value, read, config::parse_duration));
  return {};
}

Result<http::Interceptor*> AccessControl::open_gate(member::Member& member, metrics::Registry& metrics,
                                                    bool audit_required) {
  if (rpc::AuditStream::is_named_by(options_.audit_log)) {
    TRY_ASSIGN(auto stream, rpc::AuditStream::open(options_.audit_log, world_.clock));
    audit_.emplace(std::move(stream), world_.clock, metrics);
  } else if (!options_.audit_log.empty()) {
    auto file = RotatingFile::create(options_.audit_log, options_.audit_log_max_bytes, options_.audit_log_max_files);
    if (!file) return fail(file.error().code, "--audit-log: " + file.error().message);
    if (const Status opened = (*file)->reopen(); !opened) {
      if (audit_required) return fail(opened.error().code, "--audit-log: " + opened.error().message);
      log_error("cannot open --audit-log; records are lost until it can be opened",
                {{"error", opened.error().message}});
    }
    audit_.emplace(std::move(*file), world_.clock, metrics);
  }
  authenticator_.emplace(
      member, world_,
      rpc::Authenticator::Options{
          .io_threads = options_.io_threads, .certificate_users = options_.client_cert_auth, .jwt = jwt_.get()});
  gate_.emplace(member, *authenticator_, audit_ ? &*audit_ : nullptr, metrics, options_.require_auth);
  // Fewer than the I/O threads, so that a flood of logins cannot take every core.
  constexpr size_t kLoginsWaitingMax = 1024;
  workers_.emplace("passwords", std::max<size_t>(1, options_.io_threads / 2), kLoginsWaitingMax);
  for (const Exposure* kind : {&kClientWithoutAuthentication, &kClientWithoutTls, &kPeerWithoutAuthentication}) {
    const auto count = [this, kind, &member] {
      return static_cast<double>(
          std::ranges::count(open_listeners(options_, *member.auth().state()), kind, &OpenListener::kind));
    };
    metrics.gauge("conclave_open_listeners", "Listeners that other hosts can use without full protection.", count,
                  {{"reason", kind->label}});
  }
  return &*gate_;
}

void AccessControl::add_auth_service(http::Router& router, rpc::Context& context) {
  CHECK(authenticator_ && workers_);
  rpc::add_auth(router, {context, *authenticator_, *workers_, passwords_, world_.random, options_.bcrypt_cost});
}

void AccessControl::stop() {
  if (workers_) workers_->stop();
}

void AccessControl::warn_about_open_listeners(const auth::State& state) const {
  if (options_.require_auth && !state.enabled()) {
    log_warn("--require-auth: refusing data requests until authentication is enabled");
  }
  for (const OpenListener& open : open_listeners(options_, state)) log_warn(open.kind->warning, {{"url", open.url}});
}
