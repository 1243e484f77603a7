#include "lock/removal.h"

#include <utility>

#include "client/calls/kv_tasks.h"
#include "client/login.h"

namespace conclave::inline v1::internal {

namespace {

// Destroyed in reverse order, so that whatever waited for the release finds the turn free.
struct Obligations {
  std::shared_ptr<void> busy;
  std::shared_ptr<void> pending;
  Turn turn;
  std::shared_ptr<void> kept;
};

// If the session is lost, the key is deleted with its lease. KeyAudit deletes a key that may not be read now, or that
// is created after the read.
Task<void> remove_key(std::shared_ptr<SessionCore> session, LockKey key, [[maybe_unused]] Obligations obligations) {
  Core& core = session->core();
  const Limit limit(kNever, session->lost());
  const RangeOptions own{.key = key.key, .keys_only = true};
  CleanupRetries retries(core, "release " + key.name);
  while (true) {
    Error error;
    if (key.created == 0) {
      auto found = co_await read_range(core, own, limit, Purpose::kCleanup);
      if (found && found->kvs.empty()) co_return;
      if (found) {
        key.created = number(found->kvs.front().create_revision);
        continue;
      }
      error = std::move(found.error());
      if (error.outcome == Outcome::kNeverWorks && !Login::caused(error)) co_return;
    } else {
      auto deleted = co_await commit_txn(core, key_removal(key), Effect::kIdempotent, limit, Purpose::kCleanup);
      if (deleted) co_return;
      error = std::move(deleted.error());
    }
    if (!session->held()) co_return;
    const Status paused = co_await retries.after(error);
    if (!paused) co_return;
  }
}

}  // namespace

Txn key_removal(const LockKey& key) {
  Txn txn;
  txn.when(compare::create_revision(key.key) == key.created).then(op::del(key.key));
  if (key.marker != key.key) txn.then(op::del(key.marker)).otherwise(op::del(key.marker));
  return txn;
}

void remove_in_background(const std::shared_ptr<SessionCore>& session, LockKey key, Turn turn,
                          std::shared_ptr<void> kept) {
  Core& core = session->core();
  Obligations obligations{core.busy(), core.releases().begin(key.name), std::move(turn), std::move(kept)};
  core.spawn(remove_key(session, std::move(key), std::move(obligations)));
}

}  // namespace conclave::inline v1::internal
