// The session that the tasks of one application share.
#pragma once

#include <functional>
#include <optional>
#include <stop_token>

#include "conclave/session.h"
#include "sim/sdk/app.h"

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

  std::optional<conclave::Session> session;

 private:
  App& app_;
  const bool reopen_;
  std::optional<BlockingCallback> on_lost_;
};

}  // namespace sim::sdk
