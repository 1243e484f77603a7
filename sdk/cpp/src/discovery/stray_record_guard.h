// Removes the record of an ended registration if a late request stores it again.
#pragma once

#include <memory>
#include <optional>
#include <string>

#include "client/core.h"
#include "conclave/discovery.h"
#include "watch/scoped_watch.h"

namespace conclave::inline v1::internal {

// Watches the key until it is destroyed. It leaves the records of other registrations alone, also those with the same
// ID. All its work runs on the timer thread.
class StrayRecordGuard : public std::enable_shared_from_this<StrayRecordGuard> {
 public:
  static std::shared_ptr<StrayRecordGuard> start(std::shared_ptr<Core> core, const Instance& record);
  StrayRecordGuard(std::shared_ptr<Core> core, const Instance& record);

 private:
  void check();
  void on_read(const RangeResult& found);
  void send(Result<Request> request, Effect effect);
  void retry_later();

  const std::shared_ptr<Core> core_;
  const std::string key_;
  const std::string start_;  // identifies the registration
  std::optional<ScopedWatch> watch_;
  Loop::TimerId retry_ = 0;
};

}  // namespace conclave::inline v1::internal
