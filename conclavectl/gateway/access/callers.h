// Verifies credentials with the cluster, and remembers the results until users or roles change.
#pragma once

#include <absl/synchronization/mutex.h>

#include <atomic>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>

#include "conclave/client.h"
#include "gateway/access/caller.h"

namespace gateway {

class Callers {
 public:
  enum class Authentication : std::uint8_t { kUnknown, kDisabled, kEnabled };

  // `own` was opened with `options`. Anonymous callers may read below `anonymous_prefix`, unless it is empty.
  Callers(conclave::Client own, conclave::ClientOptions options, const std::string& anonymous_prefix);

  // These two do not block.
  Authentication authentication() const { return authentication_; }
  // Returns null if log_in() is needed. Throws if the caller is refused.
  std::shared_ptr<const Caller> find(const std::optional<Credentials>& credentials) const;

  conclave::Status refresh(const conclave::CallOptions& call = {});  // notices changes of users and roles
  std::shared_ptr<const Caller> log_in(const Credentials& credentials);
  conclave::Client client_of(const Caller& caller);  // its requests run as the caller

 private:
  struct Connection {
    conclave::Client client;
    std::uint64_t last_use = 0;
  };
  conclave::Client connect(const Credentials& credentials) const;

  const conclave::Client own_;
  const conclave::ClientOptions options_;
  const std::shared_ptr<const Caller> unrestricted_;
  const std::shared_ptr<const Caller> anonymous_;  // may be null
  std::atomic<Authentication> authentication_ = Authentication::kUnknown;
  std::atomic<std::uint64_t> generation_ = 0;
  std::atomic<std::uint64_t> sequence_ = 0;  // orders refreshes and uses

  mutable absl::Mutex mutex_;
  std::uint64_t last_refresh_ ABSL_GUARDED_BY(mutex_) = 0;
  std::uint64_t auth_revision_ ABSL_GUARDED_BY(mutex_) = 0;
  std::map<Credentials, std::shared_ptr<const Caller>> known_ ABSL_GUARDED_BY(mutex_);
  std::map<Credentials, Connection> connections_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace gateway
