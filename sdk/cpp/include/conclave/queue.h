// Queues that many programs push into and many pop from; each item goes to one of them.
//
//   Queue jobs{client, "queues/jobs"};
//   auto pushed = jobs.push("render 42");
//   auto job = jobs.claim(session, {.stop = stop});  // waits for one
//   ... render job->value() ...
//   auto done = job->complete();
//
// An item from claim() stays in the queue until it is completed, so another worker gets it after a crash. pop() deletes
// it at once, and is for items that may be lost.
//
// Items have no lease. Same keys as etcd's Go client (`recipes.Queue`, `recipes.PriorityQueue`), so both work together,
// except that its consumers also take claimed items. Claims are below `__<name>/claims/`. On a cluster without
// exactly-once writes, `__<name>/taken` holds receipts for lost responses. Consumers leave all other keys below the
// name alone, also those of a nested queue.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "conclave/call.h"
#include "conclave/claim.h"
#include "conclave/client.h"
#include "conclave/result.h"
#include "conclave/session.h"

namespace conclave {
inline namespace v1 {

namespace internal {
class ReceiptKeyCache;
}

// First in, first out. Keys: `<name>/<unique>`. Safe from all threads.
class Queue {
 public:
  Queue(const Client& client, std::string name);

  // Adds the item exactly once, even if a response is lost. kMayHaveHappened: the deadline passed first, or see
  // docs/reference/sdk-writes.md.
  Status push(std::string_view value, CallOptions call = {}) const;

  // Waits for the first item that is not claimed, without limit unless `options` has one. `session` must belong to the
  // queue's client. Its loss ends the wait with kAborted, unless it has `reopen`. Once the call is claiming an item,
  // the timeout or a stop request ends it only 2 s later. No error loses an item.
  Result<Claim> claim(const Session& session, LockOptions options = {}) const;
  // The same without waiting. Returns nothing if the queue is empty, or all its items are claimed.
  Result<std::optional<Claim>> try_claim(const Session& session, LockOptions options = {}) const;

  // Waits for an unclaimed item and deletes it, without limit unless `call` sets one. Once it is deleting an item, the
  // timeout or a stop request ends the call only 2 s later. kMayHaveHappened: the outcome was still unknown then; the
  // item may be lost.
  Result<std::string> pop(CallOptions call = {}) const;
  Result<std::optional<std::string>> try_pop(CallOptions call = {}) const;  // nothing: the queue is empty

 private:
  friend struct internal::Access;
  Client client_;
  std::string name_;
  std::shared_ptr<internal::ReceiptKeyCache> receipt_key_;
};

// The lowest priority first, in the order of arrival within one. Keys: `<name>/<priority, 5 digits>/<number, 16
// digits>`, and `__<name>/<priority>` for each priority ever used. Safe from all threads.
class PriorityQueue {
 public:
  PriorityQueue(const Client& client, std::string name);

  Status push(std::string_view value, std::uint16_t priority, CallOptions call = {}) const;  // as Queue's
  Result<std::string> pop(CallOptions call = {}) const;                                      // as Queue's
  Result<std::optional<std::string>> try_pop(CallOptions call = {}) const;

  // As Queue's.
  Result<Claim> claim(const Session& session, LockOptions options = {}) const;
  Result<std::optional<Claim>> try_claim(const Session& session, LockOptions options = {}) const;

 private:
  friend struct internal::Access;
  Client client_;
  std::string name_;
};

}  // namespace v1
}  // namespace conclave
