// One call to the cluster: attempts on one member after the other until it succeeds, fails for good, or its time is up.
// This is where an error gets its outcome.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <string>

#include "client/attempt_failure.h"
#include "client/calls/pending_call.h"
#include "client/calls/request.h"
#include "client/probes.h"
#include "codec/json.h"
#include "conclave/call_report.h"
#include "conclave/result.h"
#include "http/transport.h"
#include "runtime/clock.h"
#include "runtime/loop.h"
#include "runtime/retry.h"

namespace conclave::inline v1::internal {

class Core;

class Call final : public PendingCall, public std::enable_shared_from_this<Call> {
 public:
  Call(std::shared_ptr<Core> core, Request request, const CallPolicy& policy, Finished done);

  void start() override;
  void cancel(Error why) override;
  bool survives_close() const override { return policy_.survives_close(); }
  const CallReport& report() const override { return report_; }

 private:
  struct Overtaken {
    std::shared_ptr<Exchange> exchange;
    std::size_t endpoint;
  };

  void attempt();
  void await_login(std::unique_lock<std::mutex>& lock);
  std::chrono::milliseconds probe_slack() const;
  void on_reply(int attempt, HttpReply reply, TimePoint sent_at);
  void on_timer(int attempt);
  void probe_member(std::unique_lock<std::mutex>& lock);
  void on_finding(int attempt, Probes::Finding finding);
  void wait_on(int attempt, TimePoint latest = kNever);  // mutex_ held
  void wait_for_connection(std::unique_lock<std::mutex>& lock);
  std::chrono::nanoseconds size_allowance() const;
  bool transferring() const { return exchange_ && exchange_->transferring(); }
  bool may_hedge() const;
  TimePoint hedge_after_probe_from() const;
  void forget_idle_connections() const;
  bool overtaken_sent() const;
  bool awaits_transfer(bool owed);
  void hedge(std::unique_lock<std::mutex>& lock);
  // `dead`: not only slow.
  void give_up(std::unique_lock<std::mutex>& lock, const std::string& why, bool dead);
  TimePoint attempt_deadline() const;
  TimePoint awaited_until() const;
  bool is_login() const { return policy_.purpose == Purpose::kLogin; }
  bool take_retry(TimePoint now) const;  // false if that exceeds the retry budget
  void succeed(std::unique_lock<std::mutex>& lock, Json json, TimePoint sent_at);
  void failed(std::unique_lock<std::mutex>& lock, AttemptFailure failure);
  void finish(std::unique_lock<std::mutex>& lock, Result<Reply> result);
  void log_in_again();
  Error out_of_time(bool unsent) const;
  bool given_up_unsent();

  const std::shared_ptr<Core> core_;
  const Request request_;
  const CallPolicy policy_;
  std::mutex mutex_;
  Finished done_;
  bool over_ = false;
  int attempt_ = 0;  // the one in flight; replies to others are late
  const TimePoint started_at_ = BootClock::now();
  CallReport report_;
  std::size_t endpoint_ = 0;
  std::uint64_t tried_ = 0;    // members of this round
  TimePoint sent_at_{};        // of that attempt
  TimePoint attempt_until_{};  // it is given up then
  TimePoint progress_at_{};    // when a transfer was last seen to make progress
  bool logged_in_again_ = false;
  bool uncertain_ = false;
  Error last_error_;
  Backoff backoff_;
  std::shared_ptr<Exchange> exchange_;
  std::map<int, Overtaken> overtaken_;  // earlier attempts, whose success still counts
  int hedges_ = 0;
  int posting_ = 0;  // the attempt that is being handed over: it may leave before `exchange_` is set
  Loop::TimerId timer_ = 0;
};

}  // namespace conclave::inline v1::internal
