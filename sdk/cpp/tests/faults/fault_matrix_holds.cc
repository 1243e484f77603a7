// What is held: watches, sessions, locks, leaderships.
#include <condition_variable>
#include <future>
#include <mutex>
#include <optional>
#include <stdexcept>
#include <thread>
#include <utility>

#include "conclave/async.h"
#include "conclave/mutex.h"
#include "conclave/session.h"
#include "conclave/watch.h"
#include "faults/fault_matrix_insist.h"
#include "support/test_candidate.h"
#include "support/test_wait.h"

namespace conclave::matrix {

namespace {

// Each change is a number, one higher than the last: one that is missing, or comes twice, is seen.
class WatchProbe : public Probe {
 public:
  WatchProbe(const Client& client, const Client& other, std::string key)
      : key_(std::move(key)), watch_(Watch::open(client, {.key = key_}).or_throw()) {
    watch_.wait_ready({.timeout = std::chrono::seconds(30)}).or_throw();
    meanwhile(other);
  }
  void meanwhile(const Client& other) override { write(other, key_, std::to_string(++written_)); }
  Seen look(Verdict, const Client& other, Clock::time_point until) override {
    meanwhile(other);
    Seen seen;
    int read = 0;
    while (read < written_) {
      const auto batch = watch_.next(rest(until));
      if (!batch) {
        seen.trouble = to_string(batch.error());
        break;
      }
      if (batch->gap) {
        seen.verdict = Verdict::kAnew;
        const auto now = other.get(key_, {.call = rest(until)});  // as a program is told to
        if (now && *now) read = std::stoi((*now)->value);
      }
      if (batch->revision <= last_ && !batch->gap) seen.trouble += "a revision came twice; ";
      last_ = batch->revision;
      for (const Event& event : batch->events) {
        const int now = std::stoi(event.kv.value);
        // A write that was not answered in time may have come twice; its revision tells them apart.
        if (now != read + 1 && now != read && !batch->gap && !jumped_)
          seen.trouble += "after " + std::to_string(read) + " came " + event.kv.value + "; ";
        read = now;
      }
      jumped_ = batch->gap && batch->events.empty();
    }
    seen.at = Clock::now();
    return seen;
  }

 private:
  const std::string key_;
  Watch watch_;
  int written_ = 0;
  Revision last_{};
  bool jumped_ = false;  // the last thing was a gap
};

using StoppedAt = testing::StopTime<Clock>;

class SessionProbe : public Probe {
 public:
  SessionProbe(const Client& client, std::chrono::seconds ttl)
      : client_(client),
        session_(Session::open(client, {.ttl = ttl, .call = {.timeout = std::chrono::seconds(30)}}).or_throw()),
        lost_(session_.lost()) {}

  Seen look(Verdict expected, const Client&, Clock::time_point until) override {
    Seen seen;
    if (expected == Verdict::kLost) {
      if (const auto at = lost_.wait(until - Clock::now())) {
        seen = {.verdict = Verdict::kLost, .at = *at};
        if (session_.held() || session_.state() != SessionState::kLost) seen.trouble = "it is held";
      }
      return seen;
    }
    const auto put = insist(
        [&](const CallOptions& call) {
          return client_.put("of the session", "", {.lease = session_.lease(), .call = call});
        },
        until);
    if (!put) seen.trouble = to_string(put.error());
    seen.at = Clock::now();
    if (!session_.held() || session_.lost().stop_requested()) seen.verdict = Verdict::kLost;
    return seen;
  }

 private:
  const Client client_;
  Session session_;
  StoppedAt lost_;
};

class MutexProbe : public Probe {
 public:
  MutexProbe(const Client& client, std::chrono::seconds ttl)
      : session_(Session::open(client, {.ttl = ttl, .call = {.timeout = std::chrono::seconds(30)}}).or_throw()),
        lock_(Mutex(session_, kName).lock({.timeout = std::chrono::seconds(30)}).or_throw()),
        lost_(lock_.lost()) {}

  Seen look(Verdict expected, const Client& other, Clock::time_point until) override {
    Seen seen;
    if (expected == Verdict::kLost) {
      const auto at = lost_.wait(until - Clock::now());
      if (!at) return seen;
      seen = {.verdict = Verdict::kLost, .at = *at};
      if (lock_.held()) seen.trouble = "it is held";
      if (const auto unlocked = lock_.unlock(); unlocked || unlocked.error().code != Code::kAborted)
        seen.trouble += "unlock does not tell of the loss";
      const auto next = Session::open(other, {.call = {.timeout = std::chrono::seconds(30)}});
      if (!next || !Mutex(*next, kName).lock({.timeout = std::chrono::seconds(30)}))
        seen.trouble += "nobody else gets it";
      return seen;
    }
    Txn txn;
    txn.then(op::put("of the lock", ""));
    const auto done = insist([&](const CallOptions& call) { return lock_.commit(txn, call); }, until);
    if (!done) seen.trouble = to_string(done.error());
    seen.at = Clock::now();
    if (!lock_.held()) seen.verdict = Verdict::kLost;
    return seen;
  }

 private:
  static constexpr const char* kName = "lock";
  Session session_;
  Lock lock_;
  StoppedAt lost_;
};

// Waits for a lock that the other client releases after the fault.
class LockWaiterProbe : public Probe {
 public:
  LockWaiterProbe(const Client& client, const Client& other, std::chrono::seconds ttl)
      : holder_(Session::open(other, {.ttl = 4 * kTimeout, .call = {.timeout = kTimeout}}).or_throw()),
        held_(Mutex(holder_, kName).lock({.timeout = kTimeout}).or_throw()),
        session_(Session::open(client, {.ttl = ttl, .call = {.timeout = kTimeout}}).or_throw()),
        waiter_([this](const std::stop_token& stop) { result_.set_value(wait(stop)); }) {
    if (!testing::keys_become(other, kName, 2)) throw std::runtime_error("the lock waiter did not enqueue");
  }

  Seen look(Verdict expected, const Client&, Clock::time_point until) override {
    if (expected != Verdict::kLost) held_.unlock(rest(until)).or_throw();
    if (seen_.wait_until(until) != std::future_status::ready) return {.trouble = "it is still waiting"};
    Seen seen = seen_.get();
    if (expected != Verdict::kLost || !acquired_) return seen;
    // A restored cluster can grant the lock before the client has detected the restore.
    if (const auto at = StoppedAt(acquired_->lost()).wait(until - Clock::now()))
      seen = {.verdict = Verdict::kLost, .at = *at};
    return seen;
  }

 private:
  Seen wait(const std::stop_token& stop) {
    auto lock = Mutex(session_, kName).lock({.stop = stop});
    Seen seen{.verdict = lock ? Verdict::kGoesOn : Verdict::kLost, .at = Clock::now()};
    if (!lock && lock.error().code != Code::kAborted) seen.trouble = to_string(lock.error());
    if (lock) acquired_ = std::move(*lock);
    return seen;
  }

  static constexpr const char* kName = "awaited";
  static constexpr std::chrono::seconds kTimeout{30};
  Session holder_;
  Lock held_;
  Session session_;
  std::optional<Lock> acquired_;
  std::promise<Seen> result_;
  std::future<Seen> seen_ = result_.get_future();
  std::jthread waiter_;
};

// Holds a lock through the fault, then acquires the same Mutex again without blocking.
class ReopeningProbe : public Probe {
 public:
  ReopeningProbe(const Client& client, std::chrono::seconds ttl)
      : session_(Session::open(client, {.ttl = ttl, .call = {.timeout = kTimeout}, .reopen = true}).or_throw()),
        first_lease_(session_.lease()),
        mutex_(session_, "reopening"),
        first_(mutex_.lock({.timeout = kTimeout}).or_throw()) {}

  Seen look(Verdict expected, const Client&, Clock::time_point until) override {
    Seen seen;
    if (expected == Verdict::kAnew && !StoppedAt(first_->lost()).wait(until - Clock::now()))
      seen.trouble = "the lock was not lost; ";
    first_.reset();
    const auto next = lock_async(mutex_, rest(until)).get();
    if (!next) seen.trouble += to_string(next.error());
    seen.at = Clock::now();
    if (session_.lease() != first_lease_) seen.verdict = Verdict::kAnew;
    return seen;
  }

 private:
  static constexpr std::chrono::seconds kTimeout{30};
  Session session_;
  const LeaseId first_lease_;
  const Mutex mutex_;
  std::optional<Lock> first_;
};

class ElectionProbe : public Probe {
 public:
  ElectionProbe(const Client& client, std::chrono::seconds ttl)
      : candidate_(Candidate::open(client, {.election = "election", .value = "v", .ttl = ttl, .lead = terms_.lead()})
                       .or_throw()),
        first_(terms_.wait_for(1, std::chrono::seconds(30))) {}

  Seen look(Verdict expected, const Client& other, Clock::time_point until) override {
    Seen seen;
    if (expected == Verdict::kAnew) {
      const auto second = terms_.wait_for(2, std::chrono::ceil<std::chrono::milliseconds>(until - Clock::now()));
      if (second > 0) seen.verdict = Verdict::kAnew;
      if (second <= first_) seen.trouble = "the token has not risen";
    }
    const auto leader = other.range({.key = "election/", .prefix = true, .call = rest(until)});
    seen.at = Clock::now();
    if (!leader || leader->kvs.size() != 1) seen.trouble += "the cluster knows of no leader, or of several";
    if (terms_.count() > 1) seen.verdict = Verdict::kAnew;
    if (!terms_.leading() || candidate_.state() != CandidateState::kLeading) seen.trouble += "it does not lead";
    return seen;
  }

 private:
  testing::Terms terms_;
  Candidate candidate_;
  const std::int64_t first_;
};

}  // namespace

std::unique_ptr<Probe> watch_probe(const Client& client, const Client& other, std::chrono::seconds) {
  return std::make_unique<WatchProbe>(client, other, "watched");
}
std::unique_ptr<Probe> watch_only_probe(const Client& client, const Client& other, std::chrono::seconds) {
  return std::make_unique<WatchProbe>(client, other, "only watched");
}
std::unique_ptr<Probe> lock_waiter_probe(const Client& client, const Client& other, std::chrono::seconds ttl) {
  return std::make_unique<LockWaiterProbe>(client, other, ttl);
}
std::unique_ptr<Probe> reopening_probe(const Client& client, const Client&, std::chrono::seconds ttl) {
  return std::make_unique<ReopeningProbe>(client, ttl);
}
std::unique_ptr<Probe> session_probe(const Client& client, const Client&, std::chrono::seconds ttl) {
  return std::make_unique<SessionProbe>(client, ttl);
}
std::unique_ptr<Probe> mutex_probe(const Client& client, const Client&, std::chrono::seconds ttl) {
  return std::make_unique<MutexProbe>(client, ttl);
}
std::unique_ptr<Probe> election_probe(const Client& client, const Client&, std::chrono::seconds ttl) {
  return std::make_unique<ElectionProbe>(client, ttl);
}

}  // namespace conclave::matrix
