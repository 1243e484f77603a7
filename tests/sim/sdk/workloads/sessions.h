// The session that the tasks of one application share.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <stop_token>

#include "conclave/session.h"
#include "sim/sdk/app.h"
#include "sim/sdk/workloads/session_ledger.h"

namespace sim::sdk {

// With Fault::kBlockCallback, a callback on `token` may block its thread for seconds.
class BlockingCallback {
 public:
  BlockingCallback(Simulation& sim, const std::stop_token& token);

 private:
  std::optional<std::stop_callback<std::function<void()>>> callback_;
};

class SessionSlot {
 public:
  explicit SessionSlot(App& app);

  // Opens a session unless there is one that is live or reopens. Afterwards, `session` is empty if that failed.
  Task renew();

  bool reopens() const { return reopen_; }
  std::size_t closes() const { return closes_; }  // how many sessions it has begun to close

  std::optional<conclave::Session> session;

 private:
  App& app_;
  const bool reopen_;
  std::size_t closes_ = 0;
  const std::shared_ptr<SessionLedger> ledger_;
  std::optional<BlockingCallback> on_lost_;
};

}  // namespace sim::sdk
