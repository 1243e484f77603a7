#include "tls/tls_context.h"

#include <openssl/err.h>
#include <openssl/x509.h>
#include <sys/stat.h>

#include <algorithm>

#include "base/log.h"
#include "tls/credentials.h"
#include "tls/tls_session.h"

namespace http {
namespace {

constexpr std::chrono::seconds kTlsLogInterval{30};  // between repeated warnings

template <class File>
auto unreadable(const File& file, const std::string& cause) {
  return fail(Code::kInvalidArgument, file.path + ": cannot be read as " + file.expected + ": " + cause);
}

template <class File, class Value>
Status parse_into(Value& value, const File& file, Result<Value> (*parse)(const std::string&)) {
  auto parsed = parse(file.content);
  if (!parsed) return unreadable(file, parsed.error().message);
  value = std::move(*parsed);
  return {};
}

template <class File>
Status parse_identity(TlsIdentity& identity, const File& cert, const File& key, bool reloading) {
  TRY(parse_into(identity.chain, cert, parse_certificates));
  TRY(parse_into(identity.key, key, parse_private_key));
  const X509* const leaf = identity.chain.front().get();
  const bool matches = X509_check_private_key(leaf, identity.key.get()) == 1;
  ERR_clear_error();
  if (!matches) return unreadable(key, "the key belongs to another certificate");
  const auto cause = validity_problem(*leaf);
  if (!cause) return {};
  const std::string problem = cert.path + ": " + *cause;
  if (reloading) return fail(Code::kInvalidArgument, problem);
  log_warn("the TLS certificate is outside its validity period; replace it", {{"error", problem}});
  return {};
}

// A pipe, as in --key-file <(command), can be read only once.
bool is_pipe(const std::string& path) {
  struct stat status {};
  return ::stat(path.c_str(), &status) == 0 && S_ISFIFO(status.st_mode);
}

void keep_earliest(std::optional<int64_t>& earliest, const ASN1_TIME* time) {
  if (time != nullptr) earliest = std::min(unix_seconds(*time), earliest.value_or(INT64_MAX));
}

}  // namespace

std::vector<Tls::Source> Tls::sources_of(const TlsOptions& options) {
  using Files = std::vector<Source::File>;
  const auto identity = [](const std::string& cert, const std::string& key, TlsIdentity TlsMaterial::*member) {
    return Source{.files = {{cert, "a certificate in PEM"}, {key, "the key of " + cert + " in PEM"}},
                  .parse = [member](const Files& files, TlsMaterial& material, bool reloading) {
                    return parse_identity(material.*member, files[0], files[1], reloading);
                  }};
  };
  std::vector<Source> sources = {
      identity(options.cert_file, options.key_file, &TlsMaterial::server),
      identity(options.client_cert_file, options.client_key_file, &TlsMaterial::client),
      {.files = {{options.trusted_ca_file, "certificates of CAs in PEM"}},
       .parse = [](const Files& files, TlsMaterial& material,
                   bool) { return parse_into(material.authorities, files[0], parse_certificates); }},
      {.files = {{options.crl_file, "certificate revocation lists in PEM or DER"}},
       .parse = [](const Files& files, TlsMaterial& material, bool) {
         return parse_into(material.revocations, files[0], parse_revocation_lists);
       }}};
  std::erase_if(sources, [](const Source& source) { return source.files[0].path.empty(); });
  return sources;
}

Result<std::shared_ptr<Tls>> Tls::load(TlsOptions options) {
  std::vector<Source> sources = sources_of(options);
  TlsMaterial material;
  for (Source& source : sources) {
    for (Source::File& file : source.files) {
      auto content = read_tls_file(file.path);
      if (!content) return unreadable(file, content.error().message);
      file.content = std::move(*content);
    }
    TRY(source.parse(source.files, material, /*reloading=*/false));
  }
  TRY_ASSIGN(auto credentials, Credentials::make(options, std::move(material)));
  std::shared_ptr<Tls> tls(new Tls(std::move(options)));
  {
    MutexLock reload_lock(tls->reload_mutex_);
    MutexLock lock(tls->mutex_);
    tls->sources_ = std::move(sources);
    tls->credentials_ = std::move(credentials);
  }
  tls->watcher_ = std::thread([self = tls.get()] { self->watch(); });
  return tls;
}

Tls::~Tls() {
  {
    MutexLock lock(mutex_);
    stopping_ = true;
  }
  stop_.notify_all();
  if (watcher_.joinable()) watcher_.join();
}

void Tls::watch() {
  begin_thread("tls-reload");
  while (true) {
    {
      MutexLock lock(mutex_);
      if (!stopping_) stop_.wait_for(mutex_, options_.reload_period);
      if (stopping_) return;
    }
    options_.before_reload();
    reload();
  }
}

// Compares contents, because timestamps miss changes of permissions and copies that preserve them.
Result<bool> Tls::reload(Source& source, std::shared_ptr<const Credentials>& credentials) const {
  std::vector<Source::File> files;
  bool changed = false;
  for (const Source::File& file : source.files) {
    auto content = is_pipe(file.path) ? Result<std::string>(file.content) : read_tls_file(file.path);
    if (!content) return unreadable(file, content.error().message);
    changed = changed || *content != file.content;
    files.push_back({file.path, file.expected, std::move(*content)});
  }
  if (!changed) return false;
  TlsMaterial material = credentials->material();
  TRY(source.parse(files, material, /*reloading=*/true));
  TRY_ASSIGN(credentials, Credentials::make(options_, std::move(material)));
  source.files = std::move(files);
  return true;
}

void Tls::reload() {
  MutexLock reload_lock(reload_mutex_);
  std::shared_ptr<const Credentials> next = credentials();
  std::vector<std::string> reloaded;
  bool failing = false;
  for (Source& source : sources_) {
    const Result<bool> changed = reload(source, next);
    const std::string error = changed ? "" : changed.error().message;
    if (!changed && error != source.error) {
      log_warn("the new TLS files cannot be used; the old ones stay in use", {{"error", error}});
    }
    source.error = error;
    failing = failing || !changed;
    if (changed && *changed) reloaded.push_back(source.files[0].path);
  }
  reload_failing_ = failing;
  if (reloaded.empty()) return;
  {
    MutexLock lock(mutex_);
    credentials_.swap(next);
  }
  ++generation_;
  for (const std::string& file : reloaded) log_info("reloaded a TLS file", {{"file", file}});
}

std::shared_ptr<const Credentials> Tls::credentials() const {
  MutexLock lock(mutex_);
  return credentials_;
}

Tls::Expiry Tls::expiry() const {
  const auto current = credentials();
  const TlsMaterial& material = current->material();
  Expiry expiry;
  for (const auto& one : material.server.chain) keep_earliest(expiry.cert, X509_get0_notAfter(one.get()));
  for (const auto& one : material.client.chain) keep_earliest(expiry.client_cert, X509_get0_notAfter(one.get()));
  for (const auto& one : material.authorities) keep_earliest(expiry.ca, X509_get0_notAfter(one.get()));
  for (const auto& one : material.revocations) keep_earliest(expiry.crl, X509_CRL_get0_nextUpdate(one.get()));
  return expiry;
}

std::unique_ptr<TlsSession> Tls::accept(int socket, bool prefer_http2) {
  auto session = TlsSession::open(shared_from_this(), socket, TlsRole::kServer, {});
  if (session != nullptr && prefer_http2) session->prefer_http2();
  return session;
}

std::unique_ptr<TlsSession> Tls::connect(int socket, const std::string& host) {
  return TlsSession::open(shared_from_this(), socket, TlsRole::kClient, host);
}

void Tls::refused(const std::string& client, const std::string& why) {
  {
    MutexLock lock(mutex_);
    const auto now = std::chrono::steady_clock::now();
    if (now < next_log_) return;
    next_log_ = now + kTlsLogInterval;
  }
  log_warn("a client's TLS handshake failed", {{"client", client}, {"error", why}});
}

}  // namespace http
