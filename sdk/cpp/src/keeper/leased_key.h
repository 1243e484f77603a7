// A key that a KeyKeeper keeps in the cluster. A subclass says what it should hold, and is notified of what happens.
#pragma once

#include <atomic>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "conclave/result.h"
#include "conclave/types.h"
#include "runtime/clock.h"

namespace conclave::inline v1::internal {

// The keeper calls these on the timer thread, with no mutex held. They must not block.
class LeasedKey {
 public:
  enum class Goal : std::uint8_t {
    kWait,    // there is no value yet
    kStore,   // again whenever the key or the lease is lost
    kUpdate,  // only while it exists under the current lease
    kRemove,
  };

  struct Plan {
    Goal goal = Goal::kWait;
    std::uint64_t version = 0;      // of the value; a change makes a write due
    TimePoint prepare_at = kNever;  // when KeyKeeper::Options::prepare is due, even without a write
  };

  struct Value {
    std::string text;
    std::uint64_t version = 0;
  };

  enum class Loss : std::uint8_t { kKey, kLease };
  enum class Yield : std::uint8_t { kNo, kWhileTaken, kPermanently };
  enum class End : std::uint8_t {
    kRemoved,
    kRemovedForNow,  // a write without a response may still store it again
    kAbandoned,      // it has yielded permanently, or the keeper has ended
  };

  explicit LeasedKey(std::string key) : key_(std::move(key)) {}
  virtual ~LeasedKey() = default;
  LeasedKey(const LeasedKey&) = delete;
  LeasedKey& operator=(const LeasedKey&) = delete;

  const std::string& key() const { return key_; }
  bool may_exist() const { return may_exist_; }  // under the current lease; thread-safe

  virtual Plan plan() = 0;  // called for all keys after each KeyKeeper::wake(), so it must be cheap
  virtual Value value() = 0;
  virtual std::optional<Value> last_value() { return std::nullopt; }  // to store just before the removal
  virtual void on_found(const KeyValue& /*kv*/) {}  // the key was read; precedes yields_to() and value()
  // The key has another lease. kNo overwrites it. After kWhileTaken, the keeper reads the key again at each change.
  virtual Yield yields_to(const KeyValue& other) = 0;
  // Returns another key that value() assumes to be missing, or nothing. The next write fails unless that is true.
  virtual std::optional<std::string> take_assumption() { return std::nullopt; }
  virtual void on_assumption_held(Revision /*revision*/, std::uint64_t /*epoch*/) {}

  virtual void on_stored(std::uint64_t version) = 0;
  virtual void on_lost(Loss loss, const std::string& why) = 0;
  virtual void on_error(const Error& error) = 0;  // the keeper retries
  virtual void on_idle() {}                       // a good moment to start watches, which then share streams
  virtual void on_end(End end) = 0;               // the last call

 private:
  friend class KeyKeeper;

  const std::string key_;
  std::atomic<bool> may_exist_{false};
};

}  // namespace conclave::inline v1::internal
