#include "client/own_permissions.h"

#include <openssl/pem.h>
#include <openssl/x509.h>

#include <algorithm>
#include <memory>
#include <utility>

#include "client/calls/waits.h"
#include "client/login.h"
#include "client/secrets.h"

namespace conclave::inline v1::internal {

namespace {

// As servers do, this takes the last common name of the subject.
std::string certificate_user(const std::string& pem) {
  if (pem.empty()) return {};
  const std::unique_ptr<BIO, decltype(&BIO_free)> input(BIO_new_mem_buf(pem.data(), static_cast<int>(pem.size())),
                                                        BIO_free);
  const std::unique_ptr<X509, decltype(&X509_free)> certificate(
      PEM_read_bio_X509(input.get(), nullptr, nullptr, nullptr), X509_free);
  if (!certificate) return {};
  auto* const subject = X509_get_subject_name(certificate.get());
  std::string user;
  for (int at = -1; (at = X509_NAME_get_index_by_NID(subject, NID_commonName, at)) >= 0;) {
    unsigned char* text = nullptr;
    const int size = ASN1_STRING_to_UTF8(&text, X509_NAME_ENTRY_get_data(X509_NAME_get_entry(subject, at)));
    if (size >= 0) user.assign(text, text + size);
    OPENSSL_free(text);
  }
  return user;
}

bool range_includes(const AuthRange& range, const std::string& key) {
  return key == range.key || (key > range.key && (key < range.range_end || range == AuthRange::from(range.key)));
}

Task<Result<Reply>> read_auth_route(Core& core, const char* path, const Json& body, const Limit& limit) {
  return send_request(core, json_request(method::administrative(path), body, Effect::kNone), Purpose::kApplication,
                      limit);
}

}  // namespace

std::string user_of(const Core& core) {
  if (core.login() != nullptr) return core.login()->user();
  return core.secrets() != nullptr ? certificate_user(core.secrets()->tls()->certificate) : "";
}

Task<Result<std::vector<AuthRange>>> readable_ranges(Core& core, Limit limit) {
  const Json user_name = Json::object().set("name", user_of(core));
  const auto user = co_await read_auth_route(core, "/v3/auth/user/get", user_name, limit);
  if (!user) co_return fail(user.error());
  std::vector<AuthRange> ranges;
  for (const Json& name : user->json["roles"].items()) {
    if (name.text() == "root") co_return std::vector<AuthRange>(1, AuthRange::prefix(""));
    const Json role_name = Json::object().set("role", name);
    const auto role = co_await read_auth_route(core, "/v3/auth/role/get", role_name, limit);
    if (!role) co_return fail(role.error());
    for (const Json& permission : role->json["perm"].items()) {
      auto key = base64_decode(permission["key"].text());
      auto end = base64_decode(permission["range_end"].text());
      if (!key || !end) co_return fail(Code::kInternal, "the server's response has a malformed permission");
      if (permission["permType"].text() != "WRITE") ranges.push_back({std::move(*key), std::move(*end)});
    }
  }
  co_return ranges;
}

// The server audits reads of users and roles, but not of the status. Not every version of etcd reports the status.
Task<void> ReadPermissions::refresh(Core& core, Limit limit) {
  const auto status = co_await read_auth_route(core, method::kAuthStatus.path, Json::object(), limit);
  const std::uint64_t revision = status ? status->json["authRevision"].unsigned_integer() : 0;
  if (status && !status->json["enabled"].boolean()) co_return ranges_.reset();
  if (status && ranges_ && revision == auth_revision_) co_return;
  auth_revision_ = revision;
  ranges_.reset();
  auto ranges = co_await readable_ranges(core, Limit(after(core.call_timeout()), limit.stop));
  if (ranges) ranges_ = std::move(*ranges);
}

Task<bool> ReadPermissions::forbid(Core& core, const std::string& key, const std::stop_token& stop) {
  if (BootClock::now() >= expires_ && !user_of(core).empty()) {
    co_await refresh(core, Limit(after(core.call_timeout()), stop));
    expires_ = after(std::chrono::seconds(1));
  }
  const std::string stored = core.keys().key(key);
  const auto includes = [&stored](const AuthRange& range) { return range_includes(range, stored); };
  co_return ranges_.has_value() && std::ranges::none_of(*ranges_, includes);
}

}  // namespace conclave::inline v1::internal
