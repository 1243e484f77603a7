// An item of a queue that one worker is processing. See conclave/queue.h.
#pragma once

#include <cstdint>
#include <memory>
#include <stop_token>
#include <string>

#include "conclave/call.h"
#include "conclave/result.h"
#include "conclave/txn.h"
#include "conclave/types.h"

namespace conclave {
inline namespace v1 {

// Hides its item from other consumers until it is completed. If it is released, destroyed or lost first, the item
// returns to its place in the queue. Like a Lock, it keeps its session alive. Thread-safe.
class [[nodiscard]] Claim {
 public:
  Claim(Claim&&) noexcept;
  Claim& operator=(Claim&&) noexcept;
  // Releases it in the background.
  ~Claim();

  // Returns the item as it was pushed. This and the next three stay readable after the claim has ended.
  const std::string& value() const;
  // Returns the item's key, without the client's key_prefix.
  const std::string& key() const;
  // Returns a fencing token, which is higher than that of every earlier claim of the item.
  Token token() const;
  // Returns how often the item was claimed before, however those claims ended. It is 0 for a new item.
  std::int64_t attempts() const;

  // Fires when the session is lost or `max_hold` ends, and within 1 s after another client deletes or rewrites the
  // item. Completing or releasing the claim does not fire it.
  std::stop_token lost() const;
  // Returns false once it is lost, completed or released. Reads the clock.
  bool held() const;

  // Removes the item and runs `txn` in one transaction, exactly once, and only if the claim still holds. The item is
  // removed even if the compares of `txn` are false. After an error, the claim is:
  //   - lost or already ended after kAborted, and nothing was applied;
  //   - released in the background after kMayHaveHappened, so the item is either completed or claimed again;
  //   - unchanged otherwise, such as after an invalid transaction.
  Result<TxnResult> complete(const Txn& txn = {}, CallOptions call = {});

  // Runs `txn` exactly once and only if the claim still holds, and keeps the claim. Otherwise returns kAborted.
  Result<TxnResult> commit(const Txn& txn, CallOptions call = {}) const;

  // Returns the item to its place. kAborted if the claim was lost before. Continues in the background if `call` ends.
  Status release(CallOptions call = {});

 private:
  friend struct internal::Access;
  class Impl;
  explicit Claim(std::shared_ptr<Impl> impl);
  std::shared_ptr<Impl> impl_;
};

}  // namespace v1
}  // namespace conclave
