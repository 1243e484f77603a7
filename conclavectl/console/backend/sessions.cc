#include "console/backend/sessions.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "conclave/auth.h"
#include "serve/mutex_lock.h"

namespace console {
namespace {

constexpr std::size_t kSessionsMax = 64;
constexpr std::size_t kSessionsPerUserMax = 8;
constexpr std::chrono::hours kSessionIdleMax{1};
constexpr std::chrono::hours kSessionAgeMax{12};

ApiError login_needed() { return {HttpStatus::kUnauthorized, "log in to continue"}; }

// Being denied the key also proves a valid identity. The read needs no quorum, but Conclave waits for one before a
// denial.
conclave::Status check_identity(const conclave::Client& client) {
  const auto read = client.get("health", {.serializable = true});
  if (read || read.error().code == conclave::Code::kPermissionDenied) return {};
  return conclave::fail(read.error());
}

bool is_login_failure(const conclave::Status& status) {
  return !status && ApiError(status.error()).status() == HttpStatus::kUnauthorized;
}

}  // namespace

Sessions::Sessions(conclave::ClientOptions options, OverviewFactory open_overview)
    : options_(std::move(options)), open_overview_(std::move(open_overview)), anonymous_(open_session("", "")) {}

std::shared_ptr<const UserSession> Sessions::open_session(const std::string& user, const std::string& password) const {
  conclave::ClientOptions options = options_;
  options.user = user;
  options.password = password;
  options.password_file.clear();
  options.callback_threads = 1;
  return std::make_shared<const UserSession>(
      UserSession{user, conclave::Client::open(options).or_throw(), open_overview_(options)});
}

bool Sessions::authentication_enabled() const {
  // A request without a token runs as the user that a client certificate names, so its success would prove nothing.
  if (!options_.tls.cert_file.empty()) {
    const auto status = conclave::AuthAdmin(anonymous_->client).status();
    if (status) return status->enabled;
    const HttpStatus failure = ApiError(status.error()).status();
    if (failure == HttpStatus::kUnauthorized || failure == HttpStatus::kForbidden) return true;
    // etcd 3.4 lacks this call, but does not take a user from the certificate of a JSON request either.
    if (status.error().code != conclave::Code::kUnimplemented) throw ApiError(status.error());
  }
  conclave::Status anonymous = check_identity(anonymous_->client);
  if (is_login_failure(anonymous)) return true;
  std::move(anonymous).or_throw();
  return false;
}

std::string Sessions::log_in(const std::string& user, const std::string& password) {
  if (user.empty() || password.empty()) throw ApiError(HttpStatus::kBadRequest, "enter a user name and a password");
  if (!authentication_enabled())
    throw ApiError(HttpStatus::kBadRequest, "authentication is not enabled on this cluster; reload the page");
  auto session = open_session(user, password);
  check_identity(session->client).or_throw();
  return add(std::move(session));
}

std::string Sessions::add(std::shared_ptr<const UserSession> session) {
  find("");
  std::shared_ptr<const UserSession> replaced;  // closing a client takes time, so it happens after the unlock
  const serve::MutexLock lock(mutex_);
  std::map<Clock::time_point, std::string> own;
  for (const auto& [id, entry] : entries_) {
    if (entry.session->user == session->user) own.emplace(entry.used, id);
  }
  if (own.size() >= kSessionsPerUserMax) replaced = entries_.extract(own.begin()->second).mapped().session;
  if (entries_.size() >= kSessionsMax) {
    throw ApiError(HttpStatus::kTooManyRequests,
                   "the console has its maximum of " + std::to_string(kSessionsMax) + " sessions; try again later");
  }
  return entries_.emplace(random_token(), Entry{std::move(session), Clock::now(), Clock::now()}).first->first;
}

void Sessions::log_out(const std::string& id) {
  const auto closed_after_unlock = find(id);
  const serve::MutexLock lock(mutex_);
  entries_.erase(id);
}

std::shared_ptr<const UserSession> Sessions::find(const std::string& id) {
  std::vector<std::shared_ptr<const UserSession>> closed_after_unlock;
  const serve::MutexLock lock(mutex_);
  const Clock::time_point now = Clock::now();
  std::erase_if(entries_, [&](const auto& item) {
    const bool expired = now - item.second.used > kSessionIdleMax || now - item.second.created > kSessionAgeMax;
    if (expired) closed_after_unlock.push_back(item.second.session);
    return expired;
  });
  const auto found = entries_.find(id);
  if (found == entries_.end()) return nullptr;
  found->second.used = now;
  return found->second.session;
}

std::shared_ptr<const UserSession> Sessions::authorize(const std::string& id) {
  auto session = find(id);
  if (!session) {
    if (authentication_enabled()) throw login_needed();
    return anonymous_;
  }
  // A client drops its token while authentication is disabled. Afterwards, it would act as the certificate's user.
  if (!options_.tls.cert_file.empty() && !authentication_enabled()) {
    log_out(id);
    return anonymous_;
  }
  conclave::Status identity = check_identity(session->client);
  if (is_login_failure(identity)) {
    log_out(id);
    throw login_needed();
  }
  std::move(identity).or_throw();
  return session;
}

std::optional<std::string> Sessions::user_of(const std::string& id) {
  try {
    return authorize(id)->user;
  } catch (const ApiError& error) {
    if (error.status() == HttpStatus::kUnauthorized) return std::nullopt;
  } catch (const conclave::Exception&) {
    // The page's own requests report why the cluster is unreachable.
  }
  const auto session = find(id);
  return session ? session->user : "";
}

}  // namespace console
