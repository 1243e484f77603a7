// Sends one request until it succeeds, fails permanently or times out, as its RetryMachine decides. This is where an
// error gets its outcome.
#pragma once

#include <memory>
#include <optional>

#include "client/calls/pending_call.h"
#include "client/calls/retry_machine.h"
#include "runtime/guarded.h"
#include "runtime/loop.h"

namespace conclave::inline v1::internal {

class Call final : public PendingCall, public std::enable_shared_from_this<Call> {
 public:
  Call(std::shared_ptr<Core> core, Request request, const CallPolicy& policy, Finished done);

  void start() override CONCLAVE_EXCLUDES(mutex_);
  void cancel(Error why) override CONCLAVE_EXCLUDES(mutex_);
  bool survives_close() const override { return survives_close_; }
  const CallReport& report() const override { return report_; }
  const Request& request() const { return request_; }
  TimePoint answered_sent_at() const { return answered_sent_at_; }  // of the last attempt that ended, once it is over

 private:
  // What follows a step once the mutex is released, because it can run handlers.
  struct Deferred {
    RetryMachine::Actions::Send send = RetryMachine::Actions::Send::kNo;
    bool probe = false;
    Attempt attempt = {};  // of those two
    Finished done = nullptr;
    std::optional<Result<Reply>> result = std::nullopt;
  };

  template <class Handler, class... Arguments>
  void handle(Handler handler, Arguments&&... arguments) CONCLAVE_EXCLUDES(mutex_);  // does nothing once it is over
  void perform(Deferred deferred) CONCLAVE_EXCLUDES(mutex_);
  void post(const Attempt& attempt, bool new_connection) CONCLAVE_EXCLUDES(mutex_);

  Deferred step(RetryMachine::Event event) CONCLAVE_REQUIRES(mutex_);
  Deferred on_reply(int id, const HttpReply& reply) CONCLAVE_REQUIRES(mutex_);
  Deferred failed(int id, AttemptFailure failure) CONCLAVE_REQUIRES(mutex_);
  void close(const Attempt& attempt) CONCLAVE_REQUIRES(mutex_);
  Error timeout_error() CONCLAVE_REQUIRES(mutex_);
  Deferred finish(Result<Reply> result) CONCLAVE_REQUIRES(mutex_);

  const std::shared_ptr<Core> core_;
  const Request request_;
  const bool survives_close_;
  const TimePoint started_at_ = BootClock::now();
  const RetryPolicy policy_;
  // These are written with the mutex held, and read once the call is over.
  CallReport report_;
  std::size_t endpoint_ = 0;  // of the last attempt that began or ended
  TimePoint answered_sent_at_{};

  AnnotatedMutex mutex_;
  Finished done_ CONCLAVE_GUARDED_BY(mutex_);  // null once the call is over
  RetryMachine machine_ CONCLAVE_GUARDED_BY(mutex_){policy_};
  Loop::TimerId timer_ CONCLAVE_GUARDED_BY(mutex_) = 0;
  Error last_error_ CONCLAVE_GUARDED_BY(mutex_);
  bool uncertain_ CONCLAVE_GUARDED_BY(mutex_) = false;  // an attempt without a response may have taken effect
};

}  // namespace conclave::inline v1::internal
