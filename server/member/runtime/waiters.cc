#include "member/runtime/waiters.h"

#include "member/runtime/options.h"

namespace member {

void Waiters::add(Waiter waiter) {
  std::optional<Error> ended;
  {
    MutexLock lock(mutex_);
    ended = ended_;
    const uint64_t id = waiter.command.request_id;
    if (!ended) waiters_.emplace(id, std::move(waiter));
  }
  if (ended) waiter.done(::fail(*ended));
}

void Waiters::complete(uint64_t request_id, Result<apply::Message> response) {
  Done done;
  {
    MutexLock lock(mutex_);
    const auto found = waiters_.find(request_id);
    if (found == waiters_.end()) return;
    done = std::move(found->second.done);
    waiters_.erase(found);
  }
  done(std::move(response));
}

std::optional<Command> Waiters::untaken(uint64_t request_id, Time now) {
  Done done;
  bool late = false;
  {
    MutexLock lock(mutex_);
    const auto found = waiters_.find(request_id);
    if (found == waiters_.end()) return std::nullopt;
    Waiter& waiter = found->second;
    waiter.forwarded.reset();
    late = waiter.deadline <= now;
    const bool given_up = waiter.wanted && !waiter.wanted();
    if (!late && !given_up) return waiter.command;
    done = std::move(found->second.done);
    waiters_.erase(found);
  }
  done(late ? ::fail(Code::kDeadlineExceeded, kErrorDeadline) : ::fail(Code::kCancelled, kErrorCancelled));
  return std::nullopt;
}

void Waiters::expire(Time now) {
  std::vector<Waiter> late;
  {
    MutexLock lock(mutex_);
    late = extract_if(waiters_, waiters_.begin(), waiters_.end(), [now](const Waiter& w) { return w.deadline <= now; });
  }
  for (const Waiter& waiter : late) waiter.done(::fail(Code::kUnavailable, kErrorTimeout));
}

void Waiters::forwarded(uint64_t request_id, uint64_t leader, uint64_t term) {
  MutexLock lock(mutex_);
  const auto found = waiters_.find(request_id);
  if (found != waiters_.end()) found->second.forwarded = Waiter::Forwarded{.leader = leader, .term = term};
}

void Waiters::connection_lost(uint64_t peer) {
  {
    MutexLock lock(mutex_);
    for (auto& [id, waiter] : waiters_) {
      if (waiter.forwarded && waiter.forwarded->leader == peer) waiter.forwarded->connection_lost = true;
    }
  }
  fail_orphans();
}

void Waiters::applied(uint64_t term) {
  {
    MutexLock lock(mutex_);
    if (term <= applied_term_) return;
    applied_term_ = term;
  }
  fail_orphans();
}

void Waiters::fail_orphans() {
  std::vector<uint64_t> orphans;
  {
    MutexLock lock(mutex_);
    for (const auto& [id, waiter] : waiters_) {
      const auto& sent = waiter.forwarded;
      if (sent && sent->connection_lost && sent->term < applied_term_) orphans.push_back(id);
    }
  }
  for (const uint64_t id : orphans) complete(id, ::fail(Code::kUnavailable, kErrorLeaderFailed));
}

void Waiters::fail_waiting(const Error& error) {
  std::unordered_map<uint64_t, Waiter> all;
  {
    MutexLock lock(mutex_);
    all.swap(waiters_);
  }
  for (auto& [id, waiter] : all) waiter.done(::fail(error));
}

void Waiters::fail_all(const Error& error) {
  {
    MutexLock lock(mutex_);
    ended_ = error;
  }
  fail_waiting(error);
}

bool Waiters::contains(uint64_t request_id) const {
  MutexLock lock(mutex_);
  return waiters_.contains(request_id);
}

size_t Waiters::size() const {
  MutexLock lock(mutex_);
  return waiters_.size();
}

}  // namespace member
