// Gives each logged-in user a client of their own, so that the cluster enforces their permissions.
#pragma once

#include <absl/synchronization/mutex.h>

#include <chrono>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>

#include "conclave/client.h"
#include "console/backend/api.h"

namespace console {

// Returns the function that serves /api/overview with one user's credentials. That function must be thread-safe.
using OverviewFactory = std::function<std::function<Json()>(const conclave::ClientOptions&)>;

struct UserSession {
  std::string user;  // empty without authentication
  conclave::Client client;
  std::function<Json()> overview;
};

// Thread-safe. Failures throw ApiError or conclave::Exception.
class Sessions {
 public:
  Sessions(conclave::ClientOptions options, OverviewFactory open_overview);

  std::string log_in(const std::string& user, const std::string& password);  // returns the session's ID
  void log_out(const std::string& id);

  // Returns the session with this ID once a member has confirmed that its credentials are still valid. While
  // authentication is disabled, any other ID gets the anonymous session.
  std::shared_ptr<const UserSession> authorize(const std::string& id);

  // Returns the session without consulting the cluster, or null. Also removes expired sessions.
  std::shared_ptr<const UserSession> find(const std::string& id);

  // The user's name, an empty name if no login is needed, or nothing if one is. Also works while no member responds.
  std::optional<std::string> user_of(const std::string& id);

 private:
  using Clock = std::chrono::steady_clock;
  struct Entry {
    std::shared_ptr<const UserSession> session;
    Clock::time_point created;
    Clock::time_point used;
  };

  std::shared_ptr<const UserSession> open_session(const std::string& user, const std::string& password) const;
  bool authentication_enabled() const;
  std::string add(std::shared_ptr<const UserSession> session);

  const conclave::ClientOptions options_;
  const OverviewFactory open_overview_;
  const std::shared_ptr<const UserSession> anonymous_;
  absl::Mutex mutex_;
  std::map<std::string, Entry> entries_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace console
