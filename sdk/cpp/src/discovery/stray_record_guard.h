// Removes the record of an ended registration if a late request stores it again.
#pragma once

#include <memory>

#include "client/core.h"
#include "conclave/discovery.h"
#include "watch/follower.h"

namespace conclave::inline v1::internal {

// Follows the key until it is destroyed. It leaves the records of other registrations alone, also those with the same
// ID.
class StrayRecordGuard {
 public:
  StrayRecordGuard(const std::shared_ptr<Core>& core, const Instance& record);
  ~StrayRecordGuard() { follower_->end(); }
  StrayRecordGuard(const StrayRecordGuard&) = delete;
  StrayRecordGuard& operator=(const StrayRecordGuard&) = delete;

 private:
  void on_record(const KeyValue& kv) const;

  Core& core_;               // the follower keeps it alive
  const std::string start_;  // identifies the registration
  std::shared_ptr<Follower> follower_;
};

}  // namespace conclave::inline v1::internal
