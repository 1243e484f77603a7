// What a caller requests, and the keys that this maps to.
#pragma once

#include <cstddef>
#include <memory>
#include <string>

#include "lock/hold.h"

namespace conclave::inline v1::internal {

constexpr const char* kSessionNotReopened = "the session was lost and has not reopened yet";

struct LockSpec;

// Returns null if it would have to wait, and `wait` is false.
using AcquireHold = Task<Result<std::unique_ptr<Hold>>> (*)(std::shared_ptr<SessionCore>, const LockSpec&, bool wait,
                                                            Limit);

inline std::string claims_prefix(const std::string& queue) { return "__" + queue + "/claims/"; }

struct LockSpec {
  std::string name = {};
  HoldKind kind = HoldKind::kLock;
  int limit = 1;                  // of a semaphore
  std::string value = {};         // of a campaign
  AcquireHold acquire = nullptr;  // null: it waits for the older keys of the name

  Status check() const;
  // The prefix of all holders and waiters.
  std::string queue() const;
  // Whether the session's callers use the same key, one after the other.
  bool shares_key() const { return kind == HoldKind::kLock || kind == HoldKind::kLeadership; }
  // How many of the session's callers may wait with a key of their own. The others wait in its LocalQueue.
  std::size_t waiting_keys_max() const;
  // Sends nothing. `turn` is empty unless the key is shared.
  std::unique_ptr<Hold> make_hold(const std::shared_ptr<SessionCore>& session, Turn turn) const;
  std::string subject() const;  // continues "waiting "
  // `detail` names the holder or the cause, and may be empty.
  Error timeout(const std::string& detail) const;
};

}  // namespace conclave::inline v1::internal
