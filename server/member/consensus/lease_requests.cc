#include "member/consensus/lease_requests.h"

#include <algorithm>

#include "member/runtime/options.h"

namespace member {

void LeaseRequests::add(LeaseAsk ask, Time now) {
  ask.until = now + parts_.timeout;
  pending_.push_back(std::move(ask));
}

void LeaseRequests::add_forwarded(const Forward::Asked::Lease& lease, Time now) {
  LeaseAsk ask{.id = lease.call.id(), .forwarded = true};
  const auto respond = [this, lease](const auto& result) { parts_.forward.answer(lease, result); };
  if (lease.call.kind() == conclavepb::LeaseCall::KEEP_ALIVE) {
    ask.kept_alive = respond;
  } else {
    ask.remaining = respond;
  }
  if (pending_.size() + confirming_ < kCallsWaitingMax) return add(std::move(ask), now);
  ask.refuse({Code::kResourceExhausted, kErrorTooManyRequests});
}

void LeaseRequests::serve(Time now, bool confirm) {
  std::vector<LeaseAsk> asks = std::exchange(pending_, {});
  if (asks.empty()) return;
  const bool leads = parts_.node.role() == raft::Role::kLeader;
  if (leads && confirm) return confirm_and_serve(std::move(asks), now);
  for (const LeaseAsk& ask : asks) {
    if (leads) {
      serve_here(ask, now);
    } else if (ask.forwarded) {
      ask.refuse(no_leader_error());
    } else if (parts_.node.leader() != raft::kNobody && parts_.has_network) {
      parts_.forward.call_leader(parts_.node.leader(), with_catching_up(with_retry(ask)), now);
    } else {
      wait_for_leader(ask);
    }
  }
}

// A quorum must confirm the leadership after the requests arrived. One round of heartbeats covers all of them.
void LeaseRequests::confirm_and_serve(std::vector<LeaseAsk> asks, Time now) {
  confirming_ += asks.size();
  const auto waiting = std::make_shared<std::vector<LeaseAsk>>(std::move(asks));
  const auto serve_rest = [this, waiting](const Status& confirmed) {
    confirming_ -= waiting->size();
    const Time then = parts_.clock.monotonic();
    for (const LeaseAsk& ask : *waiting) {
      if (confirmed) {
        serve_here(with_retry(ask), then);
      } else if (ask.forwarded) {  // this error makes the sender retry, also if this member is stopping
        ask.refuse(no_leader_error());
      } else if (then >= ask.until) {
        ask.refuse(confirmed.error());
      } else {
        wait_for_leader(ask);
      }
    }
  };
  parts_.reads.begin(now, ReadIndexes::WithoutLeader::kFail, serve_rest,
                     [this, waiting](uint64_t index, uint64_t applied) { serve_unaffected(*waiting, index, applied); });
}

// A keepalive need not wait for the entries up to the read index, unless one of them grants or revokes its lease.
void LeaseRequests::serve_unaffected(std::vector<LeaseAsk>& asks, uint64_t index, uint64_t applied_index) {
  if (!parts_.keeper.active() || !revocations_.update(parts_.node.log(), applied_index, index)) return;
  const Time now = parts_.clock.monotonic();
  for (LeaseAsk& ask : std::exchange(asks, {})) {
    if (ask.kept_alive && parts_.keeper.knows(ask.id) && !revocations_.contains(ask.id)) {
      --confirming_;
      serve_here(with_retry(ask), now);
    } else {
      asks.push_back(std::move(ask));
    }
  }
}

void LeaseRequests::serve_here(const LeaseAsk& ask, Time now) {
  if (parts_.node.is_barred(parts_.node.id())) return ask.refuse(no_leader_error());
  parts_.keeper.serve(ask, now);
}

void LeaseRequests::wait_for_leader(const LeaseAsk& ask) {
  if (without_leader_.size() < kCallsWaitingMax) return without_leader_.push_back(ask);
  ask.refuse({Code::kResourceExhausted, kErrorTooManyRequests});
}

// If the leader is lost, the request is safe to repeat with the next one. A forwarded request is retried by its sender.
LeaseAsk LeaseRequests::with_retry(const LeaseAsk& ask) {
  if (ask.forwarded) return ask;
  const auto retrying = [&](auto callback) {
    return [this, ask = ask, callback](auto result) {
      const bool lost = !result && result.error().cause == Cause::kNoLeader;
      if (lost && parts_.clock.monotonic() < ask.until) return wait_for_leader(ask);
      (ask.*callback)(std::move(result));
    };
  };
  if (ask.kept_alive) return {.id = ask.id, .kept_alive = retrying(&LeaseAsk::kept_alive)};
  return {.id = ask.id, .remaining = retrying(&LeaseAsk::remaining)};
}

// The leader reports only the time that is left. The granted TTL and the keys come from this member's table, which must
// therefore be as current as for a linearizable read.
LeaseAsk LeaseRequests::with_catching_up(LeaseAsk ask) {
  if (ask.kept_alive) return ask;
  ask.remaining = [this, done = std::move(ask.remaining)](const Result<std::optional<Time>>& left) {
    if (!left || !*left) return done(left);
    const Time now = parts_.clock.monotonic();
    parts_.reads.begin(now, ReadIndexes::WithoutLeader::kWait, [this, done, now, time = **left](const Status& current) {
      if (!current) return done(::fail(current.error()));
      done(std::optional(std::max(time - (parts_.clock.monotonic() - now), Time())));
    });
  };
  return ask;
}

void LeaseRequests::leader_found() {
  for (LeaseAsk& ask : std::exchange(without_leader_, {})) pending_.push_back(std::move(ask));
}

void LeaseRequests::expire(Time now) {
  std::erase_if(without_leader_, [now](const LeaseAsk& ask) {
    if (ask.until > now) return false;
    ask.refuse(no_leader_error());
    return true;
  });
}

void LeaseRequests::refuse(const Error& error) {
  for (const LeaseAsk& ask : std::exchange(without_leader_, {})) ask.refuse(error);
}

}  // namespace member
