// Follows the override of one registration, if the user may read it.
#pragma once

#include <chrono>
#include <functional>
#include <memory>
#include <optional>
#include <string>

#include "client/core.h"
#include "conclave/txn.h"
#include "watch/follower.h"

namespace conclave::inline v1::internal {

// The registry reads the overrides in batches, and checks the user's roles first. Only for the timer thread.
class OwnOverride : public std::enable_shared_from_this<OwnOverride> {
 public:
  struct Hooks {
    std::function<void(const std::string&)> on_value;  // a valid override, or empty; on any SDK thread
    std::function<void()> on_read_due;                 // read_at() is earlier than before
  };

  OwnOverride(std::shared_ptr<Core> core, std::string key, Hooks hooks)
      : core_(std::move(core)), key_(std::move(key)), hooks_(std::move(hooks)) {}

  const std::string& key() const { return key_; }
  TimePoint read_at() const { return read_at_; }  // when a read is due; kNever while the key is followed
  bool denied() const { return denied_; }

  void on_forbidden();  // by the user's roles, so that no read was sent
  // Takes the result of a read that was sent in `epoch`. A missing permission is not an error.
  Status on_read(const Result<OpResult>& read, std::uint64_t epoch);

  // Replaces the first read with a condition of the record's write. Returns false if it is too late for that.
  bool assume_missing();
  std::optional<std::string> take_assumption();              // see LeasedKey
  void on_known_at(Revision revision, std::uint64_t epoch);  // the last reported value was current then

  void follow();    // from the last read on, unless a read is due or it is followed already
  void unfollow();  // makes a read due, unless it was postponed

 private:
  enum class Assumption : std::uint8_t { kPossible, kMade, kOver };

  void accept(const KeyValue* kv) const;  // null: there is none
  void on_refused();
  void postpone(std::chrono::minutes delay);

  const std::shared_ptr<Core> core_;
  const std::string key_;
  const Hooks hooks_;
  TimePoint read_at_{};
  Revision revision_{};  // of the last read
  std::uint64_t epoch_ = 0;
  std::shared_ptr<Follower> follower_;
  Assumption assumption_ = Assumption::kPossible;
  bool denied_ = false;
};

}  // namespace conclave::inline v1::internal
