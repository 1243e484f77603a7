// Removing a lock's key while nobody waits for it.
#pragma once

#include <cstdint>
#include <memory>
#include <string>

#include "conclave/txn.h"
#include "session/local_queue.h"
#include "session/session_core.h"

namespace conclave::inline v1::internal {

struct LockName;

// Deletes `key` only if it has this create revision, so a late copy spares a later key of the same name. A `marker`
// other than the key itself is of no use without that key, and is deleted in any case.
Txn key_removal(const std::string& key, const std::string& marker, std::int64_t created);

// Repeats key_removal() until it is certain or the session is over, then gives the ticket back. If `created` is zero,
// the key is read first.
void remove_in_background(const std::shared_ptr<SessionCore>& session, const LockName& name, LocalQueue::Ticket ticket,
                          const std::string& marker, std::int64_t created);

}  // namespace conclave::inline v1::internal
