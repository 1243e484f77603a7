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

enum class Effect : std::uint8_t {
  kNone,        // a read: repeated at will
  kOnce,        // a write: repeated only while nothing can have happened
  kIdempotent,  // a write that may run twice (its keys are unique): repeated at will, and `uncertain` told
};

struct Request {
  const char* path = nullptr;
  std::string body = {};
  Effect effect = Effect::kNone;
  TimePoint deadline = kNever;
  // For recipes, which must not give up: no attempt longer than this (a dead connection is left), no pause longer than
  // that between two, and retries that do not count.
  std::chrono::nanoseconds attempt_max = std::chrono::nanoseconds::max();
  std::chrono::milliseconds pause_max{2000};
  bool budgeted = true;
  bool hedged = true;        // with one endpoint, a slow attempt may get another beside it
  bool overlapping = false;  // with any number of endpoints, a timed-out attempt continues beside the next
  bool background = false;   // also while the client is closing
  bool patient = false;      // a login: once sent, it is awaited beyond the deadline while its member is healthy
  bool by_caller = false;    // who waits for it reports it
  // If set, a response without a header is valid too, provided that it has no other field than this one.
  const char* headerless_field = nullptr;
};

struct Reply {
  Json json;
  std::string endpoint;
  TimePoint sent_at{};     // no later than the sending of the attempt that succeeded
  bool uncertain = false;  // an earlier attempt may have taken effect too
};

using Done = std::function<void(Result<Reply>)>;

class Call : public std::enable_shared_from_this<Call> {
 public:
  // `done` runs once: on a transport thread, the timer thread, or inside start() or cancel().
  Call(std::shared_ptr<Core> core, Request request, Done done);

  void start();
  // Ends it with this code and message; the outcome is found out. Does nothing once it is over.
  void cancel(Code code, std::string message);
  bool background() const { return request_.background; }
  const CallReport& report() const { return report_; }  // once it is over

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
  void wait_on(int attempt);  // mutex_ held
  void wait_for_connection(std::unique_lock<std::mutex>& lock);
  bool may_hedge() const;
  bool overtaken_sent() const;
  void hedge(std::unique_lock<std::mutex>& lock);
  // `dead`: not only slow.
  void give_up(std::unique_lock<std::mutex>& lock, const std::string& why, bool dead);
  TimePoint attempt_deadline() const;
  void succeed(std::unique_lock<std::mutex>& lock, Json json, TimePoint sent_at);
  void failed(std::unique_lock<std::mutex>& lock, AttemptFailure failure);
  void finish(std::unique_lock<std::mutex>& lock, Result<Reply> result);
  void log_in_again();
  Error out_of_time(bool unsent) const;
  bool given_up_unsent();

  const std::shared_ptr<Core> core_;
  const Request request_;
  std::mutex mutex_;
  Done done_;
  bool over_ = false;
  int attempt_ = 0;  // the one in flight; replies to others are late
  const TimePoint started_at_ = BootClock::now();
  CallReport report_;
  std::size_t endpoint_ = 0;
  std::uint64_t tried_ = 0;    // members of this round
  TimePoint sent_at_{};        // of that attempt
  TimePoint attempt_until_{};  // it is given up then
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
