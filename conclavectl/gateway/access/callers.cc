#include "gateway/access/callers.h"

#include <algorithm>
#include <utility>

#include "gateway/support/text.h"
#include "serve/mutex_lock.h"

namespace gateway {
namespace {

constexpr std::size_t kKnownCallersMax = 10000;
constexpr std::size_t kUserConnectionsMax = 128;

conclave::AuthPermission full_access() { return {conclave::AuthAccess::kReadWrite, conclave::AuthRange::prefix("")}; }

std::shared_ptr<const Caller> anonymous_caller(const std::string& prefix) {
  if (prefix.empty()) return nullptr;
  return std::make_shared<const Caller>(
      Caller{.anonymous = true, .permissions = {{conclave::AuthAccess::kRead, conclave::AuthRange::prefix(prefix)}}});
}

// Users may read their own roles.
std::vector<conclave::AuthPermission> read_permissions(const conclave::Client& client, const std::string& user) {
  const conclave::AuthAdmin admin(client);
  std::vector<conclave::AuthPermission> all;
  for (const std::string& role : admin.roles_of(user).or_throw()) {
    if (role == "root") return {full_access()};
    std::ranges::copy(admin.permissions_of(role).or_throw(), std::back_inserter(all));
  }
  std::ranges::sort(all, [](const auto& a, const auto& b) { return a.range.key < b.range.key; });
  return all;
}

}  // namespace

Callers::Callers(conclave::Client own, conclave::ClientOptions options, const std::string& anonymous_prefix)
    : own_(std::move(own)),
      options_(std::move(options)),
      unrestricted_(std::make_shared<const Caller>(Caller{.permissions = {full_access()}})),
      anonymous_(anonymous_caller(anonymous_prefix)) {}

conclave::Status Callers::refresh(const conclave::CallOptions& call) {
  const std::uint64_t started = ++sequence_;
  const auto status = conclave::AuthAdmin(own_).status(call);
  conclave::Status result = status ? conclave::Status() : conclave::fail(status.error());
  // A gateway that the cluster refuses cannot see changes, so it assumes one. An outage changes nothing.
  if (!status && !is_login_failure(status.error()) && status.error().code != Code::kPermissionDenied) return result;
  const Authentication now = !status || status->enabled ? Authentication::kEnabled : Authentication::kDisabled;
  std::map<Credentials, Connection> closed_after_unlock;
  const serve::MutexLock lock(mutex_);
  if (started < last_refresh_) return result;
  last_refresh_ = started;
  if (status && now == authentication_ && status->revision == auth_revision_) return result;
  authentication_ = now;
  auth_revision_ = status ? status->revision : 0;
  ++generation_;
  known_.clear();
  // A client drops its token while authentication is disabled. Afterwards, it would act as the certificate's user.
  closed_after_unlock.swap(connections_);
  return result;
}

std::shared_ptr<const Caller> Callers::find(const std::optional<Credentials>& credentials) const {
  const Authentication now = authentication_;
  if (now == Authentication::kUnknown)
    refuse(Code::kUnavailable, "the gateway has not reached the cluster yet; its log names the cause");
  if (now == Authentication::kDisabled) return unrestricted_;
  if (!credentials && anonymous_) return anonymous_;
  if (!credentials || credentials->user.empty() || credentials->password.empty())
    refuse(Code::kPermissionDenied, "send USER:PASSWORD of a Conclave user as the token, or use Basic authentication");
  const serve::MutexLock lock(mutex_);
  const auto found = known_.find(*credentials);
  return found == known_.end() ? nullptr : found->second;
}

conclave::Client Callers::connect(const Credentials& credentials) const {
  conclave::ClientOptions options = options_;
  options.user = credentials.user;
  options.password = credentials.password;
  options.password_file.clear();
  options.callback_threads = 1;
  options.log = nullptr;  // the user name is part of a token, and may be a misplaced secret
  options.on_call = nullptr;
  options.quiet = true;
  return conclave::Client::open(std::move(options)).or_throw();
}

std::shared_ptr<const Caller> Callers::log_in(const Credentials& credentials) {
  if (auto known = find(credentials)) return known;
  auto caller = std::make_shared<Caller>(
      Caller{.credentials = credentials, .generation = generation_, .key_prefix = options_.key_prefix});
  caller->permissions = read_permissions(connect(credentials), credentials.user);
  const serve::MutexLock lock(mutex_);
  if (known_.size() >= kKnownCallersMax) known_.erase(known_.begin());
  if (caller->generation == generation_) known_.emplace(credentials, caller);
  return caller;
}

conclave::Client Callers::client_of(const Caller& caller) {
  if (caller.credentials.user.empty()) {
    refresh().or_throw();  // the gateway's own user must not act for a caller once authentication is enabled
    if (authentication_ != Authentication::kDisabled) refuse(Code::kPermissionDenied, "this request needs credentials");
    return own_;
  }
  {
    const serve::MutexLock lock(mutex_);
    if (const auto found = connections_.find(caller.credentials); found != connections_.end()) {
      found->second.last_use = ++sequence_;
      return found->second.client;
    }
  }
  conclave::Client client = connect(caller.credentials);
  decltype(connections_)::node_type closed_after_unlock;
  const serve::MutexLock lock(mutex_);
  if (connections_.size() >= kUserConnectionsMax) {
    closed_after_unlock = connections_.extract(
        std::ranges::min_element(connections_, {}, [](const auto& entry) { return entry.second.last_use; }));
  }
  connections_.emplace(caller.credentials, Connection{client, ++sequence_});
  return client;
}

}  // namespace gateway
