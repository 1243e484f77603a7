// Follows the override of one registration, if the user may read it. Used only by the registry's worker.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <stop_token>
#include <string>
#include <utility>

#include "client/core.h"
#include "client/own_permissions.h"
#include "conclave/txn.h"
#include "watch/watch_core.h"

namespace conclave::inline v1::internal {

class OwnOverride {
 public:
  explicit OwnOverride(std::string key) : key_(std::move(key)) {}

  const std::string& key() const { return key_; }
  const std::string& value() const { return value_; }  // the last valid one; empty if there is none
  TimePoint read_at() const { return read_at_; }       // when a read is due; kNever while the key is followed

  // May block. If the user's roles forbid the read, postpones it and returns false.
  bool may_read(Core& core, ReadPermissions& permissions, const std::stop_token& stop);
  // Takes the result of a read that was sent in `epoch`. A missing permission is not an error.
  Status on_read(Core& core, const Result<OpResult>& read, std::uint64_t epoch);
  bool needs_watch() const { return read_at_ == kNever && !watch_; }
  // Follows the key from the last read on. `listener` signals that poll() is due.
  void watch(const std::shared_ptr<Core>& core, std::function<void()> listener);
  void poll();
  void unwatch();  // makes a read due, unless it was postponed

 private:
  void accept(const std::string& value);
  void postpone(Core& core, std::chrono::minutes delay);

  const std::string key_;
  std::string value_;
  TimePoint read_at_{};
  Revision revision_{};  // of the last read
  std::uint64_t epoch_ = 0;
  std::shared_ptr<WatchCore> watch_;
  bool logged_ = false;
};

}  // namespace conclave::inline v1::internal
