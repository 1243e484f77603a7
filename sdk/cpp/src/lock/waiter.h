// The protocol that takes one Hold from no key to ownership. It decides what to send and watch, and acquisition.cc does
// that.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <stop_token>

#include "conclave/txn.h"
#include "conclave/watch.h"
#include "lock/hold.h"

namespace conclave::inline v1::internal {

class Waiter {
 public:
  enum class Next : std::uint8_t {
    kAcquired,
    kRequest,  // send request(), and pass the response to on_response(); also the first step
    kWatch,    // start watch(), pass its batches to on_batch() until that returns another step
  };

  virtual ~Waiter() = default;
  virtual Txn request() const = 0;  // may be applied twice without harm
  virtual Result<Next> on_response(const TxnResult& result) = 0;
  virtual WatchOptions watch() const = 0;
  virtual Next on_batch(const WatchBatch& batch) = 0;

  // The alternative to all of the above: sends its own requests, and never waits. It creates the key only if that
  // needs no waiting, unless a stale marker that it may not delete is in the way.
  virtual Task<Result<bool>> try_acquire(Limit limit) = 0;

  // The oldest key last seen ahead of this one.
  const std::optional<KeyValue>& blocker() const { return blocker_; }

 protected:
  void set_blocker(const KeyValue& kv) { blocker_ = kv; }

 private:
  std::optional<KeyValue> blocker_;
};

// `hold` must outlive the waiter.
std::unique_ptr<Waiter> make_queue_waiter(Hold& hold);
std::unique_ptr<Waiter> make_permit_waiter(Hold& hold);

inline std::unique_ptr<Waiter> make_waiter(Hold& hold) {
  return hold.kind() == HoldKind::kPermit ? make_permit_waiter(hold) : make_queue_waiter(hold);
}

// The range that operation `index` of a transaction read; kInternal if the response has none.
inline Result<const RangeResult*> range_result(const TxnResult& result, std::size_t index) {
  const RangeResult* range = index < result.results.size() ? result.results[index].range() : nullptr;
  if (range == nullptr) return fail(Code::kInternal, "the server's response has no range");
  return range;
}

}  // namespace conclave::inline v1::internal
