// Queues that many programs push into and many pop from; each item goes to one of them.
//
//   Queue jobs{client, "queues/jobs"};
//   auto pushed = jobs.push("render 42");
//   auto job = jobs.pop({.stop = stop});  // waits for one
//
// An item is gone from the queue when pop() has returned it: if the program dies before it is done with it, nobody else
// gets it. Put the next step of the work into the cluster, or push the item again, before you forget it.
//
// Items have no lease and stay until they are popped. Same keys as etcd's Go client (`recipes.Queue`,
// `recipes.PriorityQueue`), so both work together; on a cluster without exactly-once writes, `__<name>/taken` holds
// receipts for lost responses. Consumers leave all other keys below the name alone, also those of a nested queue.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "conclave/call.h"
#include "conclave/client.h"
#include "conclave/result.h"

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

  // Waits for an item, without limit unless `call` sets one. Once it is deleting an item, the timeout or a stop request
  // ends the call only 2 s later. kMayHaveHappened: the outcome was still unknown then; the item may be lost.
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

 private:
  friend struct internal::Access;
  Client client_;
  std::string name_;
};

}  // namespace v1
}  // namespace conclave
