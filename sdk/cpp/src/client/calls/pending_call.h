// One call, which runs as a task until it succeeds, fails permanently or times out. This is where an error gets its
// outcome.
#pragma once

#include <atomic>
#include <memory>
#include <stop_token>

#include "client/calls/request.h"
#include "conclave/call_report.h"
#include "runtime/task.h"

namespace conclave::inline v1::internal {

class Core;

// A stop request with its error. Thread-safe; the first request counts.
class Cancellation {
 public:
  void request(Error why);
  std::stop_token token() const { return source_.get_token(); }
  Error error() const;  // Core::closed_error() without a request, because the client's end also interrupts a wait

 private:
  std::atomic_flag claimed_;
  Error why_;  // published by the stop request
  std::stop_source source_;
};

// Sends one request; a subclass may send several. Thread-safe.
class PendingCall : public std::enable_shared_from_this<PendingCall> {
 public:
  PendingCall(std::shared_ptr<Core> core, Request request, const CallPolicy& policy);
  virtual ~PendingCall() = default;

  Task<Result<Reply>> perform();  // once; the caller keeps this object until the task has ended
  // Ends it with `why`, whose outcome it determines. Does nothing once it is over.
  void cancel(Error why) { cancellation_.request(std::move(why)); }
  const CallReport& report() const { return report_; }  // once it is over

 protected:
  virtual Task<Result<Reply>> run() { return send(std::move(request_), policy_); }
  virtual void conclude(Result<Reply>& /*result*/) {}
  // Logs in if necessary, and once more if a member rejects the token. Adds the attempts to the report.
  Task<Result<Reply>> send(Request request, CallPolicy policy);

  const std::shared_ptr<Core> core_;
  Request request_;
  const CallPolicy policy_;
  CallReport report_;
  Cancellation cancellation_;
};

}  // namespace conclave::inline v1::internal
