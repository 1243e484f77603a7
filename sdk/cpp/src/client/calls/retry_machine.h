// Decides when and where a call is sent. It has no clock, timer, mutex or I/O; PendingCall performs its actions.
//
// The rule: without progress, send a copy on a new connection to the next endpoint, and double the delay. An attempt
// that fails is replaced. See docs/internals/adr/0013-one-retry-rule.md.
#pragma once

#include <cstddef>
#include <cstdint>
#include <initializer_list>
#include <vector>

#include "client/calls/attempt_failure.h"
#include "client/calls/retry_policy.h"
#include "client/members/endpoints.h"
#include "client/probes.h"
#include "runtime/retry.h"

namespace conclave::inline v1::internal {

struct Attempt {
  int id = 0;  // from 1
  std::size_t endpoint = 0;
  TimePoint started_at{};
  TimePoint alive_at{};  // when the member last showed that it is running
  TimePoint probe_at{};
  BootClock::duration probe_timeout{};
  Probes::Finding finding = Probes::Finding::kAnswers;  // of the last probe
};

class RetryMachine {
 public:
  struct Event {
    enum class Kind : std::uint8_t { kTimer, kFailed, kProbed };  // the first step is a kTimer
    Kind kind = Kind::kTimer;
    int attempt = 0;
    AttemptFailure::Retry retry = AttemptFailure::Retry::kNever;  // of kFailed
    bool may_have_happened = false;                               // of kFailed
    Probes::Finding finding = Probes::Finding::kAnswers;          // of kProbed
    // The state of the client.
    Endpoints::Ranking members = {};
    bool last_sent = false;     // the last of attempts() has left the client
    bool transferring = false;  // any of them
    bool has_budget = false;
    bool held_up = false;  // by the process itself, so silence says nothing about a member
    std::uint64_t random = 0;
  };

  struct Actions {
    enum class Send : std::uint8_t { kNo, kAttempt, kOnNewConnection };
    enum class Abort : std::uint8_t { kNo, kIfUnsent, kAlways };  // if that works, the attempt has failed
    enum class End : std::uint8_t { kNo, kFailed, kOverBudget, kTimedOut };
    // These three concern the last of attempts().
    Send send = Send::kNo;
    Abort abort = Abort::kNo;
    bool probe = false;
    int replaced = 0;  // the attempt to close, if any
    bool uses_budget = false;
    End end = End::kNo;
    TimePoint wake_at = kNever;
  };

  explicit RetryMachine(const RetryPolicy& policy) : policy_(policy) {}

  Actions step(const Event& event, TimePoint now);
  const std::vector<Attempt>& attempts() const { return attempts_; }  // the open ones, oldest first

 private:
  void on_failure(const Event& event, TimePoint now, Actions& actions);
  void on_silence(const Event& event, TimePoint now, Actions& actions);
  void open(const Event& event, std::initializer_list<std::uint64_t> preferences, TimePoint now, Actions& actions);
  std::uint64_t without_attempt(const Event& event) const;

  const RetryPolicy policy_;
  std::vector<Attempt> attempts_;
  int last_id_ = 0;
  int copies_sent_ = 0;  // of requests that had left
  BootClock::duration delay_ = policy_.first_delay;
  TimePoint silent_since_{};
  TimePoint retry_at_{};        // kNever unless a failed attempt is to be replaced
  std::uint64_t refused_ = 0;   // the endpoints that have failed since the last back-off
  std::uint64_t declined_ = 0;  // those whose latest attempt has failed; copies prefer the others
  Backoff backoff_{policy_.pause_max};
};

}  // namespace conclave::inline v1::internal
