// A call that may need several requests, written as a task. By itself, it sends one request after the login that this
// needs.
#pragma once

#include <memory>
#include <optional>
#include <stop_token>

#include "client/calls/pending_call.h"
#include "runtime/guarded.h"
#include "runtime/task.h"

namespace conclave::inline v1::internal {

class Core;

class TaskCall : public PendingCall, public std::enable_shared_from_this<TaskCall> {
 public:
  static bool needs_login(Core& core, const Request& request);

  TaskCall(std::shared_ptr<Core> core, Request request, const CallPolicy& policy, Finished done);

  void start() final;
  void cancel(Error why) final CONCLAVE_EXCLUDES(mutex_);
  bool survives_close() const final { return policy_.survives_close(); }
  const CallReport& report() const final { return report_; }

 protected:
  virtual Task<Result<Reply>> run() { return send(std::move(request_), policy_); }
  virtual void finish(Result<Reply> result);

  // Logs in if necessary, and once more if a member rejects the token.
  Task<Result<Reply>> send(Request request, CallPolicy policy);
  Error why_cancelled() const CONCLAVE_EXCLUDES(mutex_);

  const std::shared_ptr<Core> core_;
  Request request_;
  const CallPolicy policy_;
  CallReport report_;
  std::stop_source cancelled_;

 private:
  Task<Status> await_login(const Request& request, TimePoint deadline);

  const TimePoint started_at_ = BootClock::now();
  Finished done_;
  mutable AnnotatedMutex mutex_;
  std::optional<Error> why_ CONCLAVE_GUARDED_BY(mutex_);
};

}  // namespace conclave::inline v1::internal
