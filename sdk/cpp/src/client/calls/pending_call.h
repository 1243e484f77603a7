// A call that has been passed to Core::start(). It runs as a task, in whichever thread ends its wait.
#pragma once

#include <functional>
#include <memory>

#include "client/calls/transmit.h"

namespace conclave::inline v1::internal {

// Sends one request; a subclass may send several. Thread-safe.
class PendingCall : public std::enable_shared_from_this<PendingCall> {
 public:
  // Runs once: on a transport thread, the timer thread, or inside start() or cancel().
  using Finished = std::function<void(const PendingCall&, Result<Reply>)>;

  PendingCall(std::shared_ptr<Core> core, Request request, const CallPolicy& policy, Finished done);
  virtual ~PendingCall() = default;

  void start();
  // Ends it with `why`, whose outcome it determines. Does nothing once it is over.
  void cancel(Error why) { cancellation_.request(std::move(why)); }
  const CallReport& report() const { return report_; }  // once it is over

 protected:
  virtual Task<Result<Reply>> run() { return send(std::move(request_), policy_); }
  virtual void finish(Result<Reply> result);
  Task<Result<Reply>> send(Request request, const CallPolicy& policy) {
    return transmit(*core_, std::move(request), policy, cancellation_, report_);
  }

  const std::shared_ptr<Core> core_;
  Request request_;
  const CallPolicy policy_;
  CallReport report_;
  Cancellation cancellation_;

 private:
  const TimePoint started_at_ = BootClock::now();
  Finished done_;
  std::optional<std::stop_callback<std::function<void()>>> on_close_;
};

}  // namespace conclave::inline v1::internal
