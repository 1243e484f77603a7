// A call that has been passed to Core::start().
#pragma once

#include <functional>

#include "client/calls/request.h"
#include "conclave/call_report.h"
#include "conclave/result.h"

namespace conclave::inline v1::internal {

// Thread-safe.
class PendingCall {
 public:
  // Runs once: on a transport thread, the timer thread, or inside start() or cancel().
  using Finished = std::function<void(const PendingCall&, Result<Reply>)>;

  virtual ~PendingCall() = default;

  virtual void start() = 0;
  // Ends it with `why`, whose outcome it determines. Does nothing once it is over.
  virtual void cancel(Error why) = 0;
  virtual bool survives_close() const = 0;
  virtual const CallReport& report() const = 0;  // once it is over
};

}  // namespace conclave::inline v1::internal
