// Follows the override of one registration, if the user may read it. Used only by the registry's worker.
#pragma once

#include <functional>
#include <memory>
#include <stop_token>
#include <string>
#include <utility>

#include "client/core.h"
#include "client/own_permissions.h"
#include "watch/watch_core.h"

namespace conclave::inline v1::internal {

class OwnOverride {
 public:
  explicit OwnOverride(std::string key) : key_(std::move(key)) {}

  const std::string& value() const { return value_; }  // the last valid one; empty if there is none
  TimePoint read_at() const { return read_at_; }       // when read() is due; kNever while the key is watched

  // Blocks to read the key, and then watches it. A missing permission is not an error. `listener` signals that poll()
  // is due.
  Status read(const std::shared_ptr<Core>& core, ReadPermissions& permissions, std::function<void()> listener,
              const std::stop_token& stop);
  void poll();
  void unwatch();  // makes read() due

 private:
  void accept(const std::string& value);
  Status postpone(Core& core, std::chrono::minutes delay);

  const std::string key_;
  std::string value_;
  TimePoint read_at_{};
  std::shared_ptr<WatchCore> watch_;
  bool logged_ = false;
};

}  // namespace conclave::inline v1::internal
