// Removes a lock's key while no caller waits for that.
#pragma once

#include <cstdint>
#include <memory>
#include <string>

#include "conclave/txn.h"
#include "runtime/local_queue.h"
#include "session/session_core.h"

namespace conclave::inline v1::internal {

struct LockKey {
  std::string name;  // of the lock
  std::string key;
  std::string marker;        // the key that counts commits; may be `key` itself
  std::int64_t created = 0;  // zero: not known
};

// Deletes the key only if it has this create revision, so a late copy spares a later key of the same name. A marker
// other than the key itself is of no use without that key, and is deleted in any case.
Txn key_removal(const LockKey& key);

// Repeats key_removal() until it is certain or the session is over, then gives up `turn`. An unknown create revision is
// read first. `kept` lives as long as `turn`.
void remove_in_background(const std::shared_ptr<SessionCore>& session, LockKey key, Turn turn,
                          std::shared_ptr<void> kept = nullptr);

}  // namespace conclave::inline v1::internal
