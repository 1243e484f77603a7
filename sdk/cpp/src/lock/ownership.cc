#include "lock/ownership.h"

#include <utility>

#include "client/calls/waits.h"
#include "lock/contenders.h"
#include "lock/removal.h"
#include "runtime/invariant.h"
#include "runtime/weak_call.h"

namespace conclave::inline v1::internal {

namespace {
constexpr std::chrono::milliseconds kLossSignalledWithin{100};  // longer only behind a slow stop callback

constexpr Gauge kLocksHeld{"conclave_client_locks_held", Gauge::Merge::kSum,
                           "Locks, permits, claims and leaderships that are held."};
constexpr Gauge kOldestHold{"conclave_client_lock_oldest_hold_seconds", Gauge::Merge::kMax,
                            "How long the oldest of them has been held."};
}  // namespace

Ownership::Ownership(const Holds& holds, MaxHold max_hold)
    : session_(holds.front()->session().shared_from_this()),
      keys_(keys_of(holds)),
      kind_(holds.front()->kind()),
      max_hold_(max_hold) {
  for (const auto& hold : holds) {
    CONCLAVE_INVARIANT(hold->revision() > 0 && hold->verified() >= hold->revision());
    CONCLAVE_INVARIANT(&hold->session() == session_.get());
    watches_.push_back({.key = hold->key(), .from = Revision{hold->verified() + 1}, .puts = false});
    if (hold->item()) watches_.push_back({.key = hold->item()->key, .from = watches_.back().from});
    vanished_.push_back(hold->vanished());
  }
}

void Ownership::measure(Readings& readings) const {
  if (!held()) return;
  const std::string labels = label("kind", metric_kind(kind_));
  readings.add(kLocksHeld, labels, 1);
  readings.add_seconds(kOldestHold, labels, std::chrono::floor<std::chrono::milliseconds>(BootClock::now() - since_));
}

void Ownership::start() {
  session_->core().metrics().acquired(metric_kind(kind_));
  measured_ = session_->core().gauges().add(weak_call(this, &Ownership::measure));
  callbacks_.emplace_back(session_->lost(), weak_call(this, &Ownership::on_session_lost));
  for (const std::stop_token& vanished : vanished_)
    callbacks_.emplace_back(vanished, weak_call(this, &Ownership::gone));
  const MutexGuard lock(mutex_);
  timer_ = session_->core().loop().at(after(kWatchKeyAfter), weak_call(this, &Ownership::follow));
}

void Ownership::follow() {
  const auto follower = std::make_shared<Follower>(
      session_->core().shared_from_this(),
      Follower::Options{.ranges = watches_, .name = keys_.front().key, .log_gaps = false},
      Follower::Hooks{
          .on_list = weak_call(this, &Ownership::on_list),
          .on_batch = weak_call(this, [](Ownership& self, const WatchBatch& /*deletion*/) { self.gone(); })});
  {
    const MutexGuard lock(mutex_);
    if (ended_ || gone_) return;
    follower_ = follower;
  }
  follower->start();
}

void Ownership::on_list(const Listing& listing) {
  CONCLAVE_INVARIANT(listing.ranges.size() == watches_.size());
  if (kind_ == HoldKind::kClaim) {
    const std::vector<KeyValue>& item = listing.ranges.back().kvs;
    if (item.empty() || number(item.front().mod_revision) != keys_.front().created) return gone();
  }
  for (std::size_t i = 0; i < keys_.size(); ++i) {
    const std::vector<KeyValue>& found = listing.ranges[i].kvs;
    if (found.empty() || number(found.front().create_revision) != keys_[i].created) return gone();
  }
}

void Ownership::log_loss() {
  if (session_->closed() || loss_logged_.exchange(true)) return;
  session_->core().metrics().lost(metric_kind(kind_));
  std::string names;
  for (const LockKey& key : keys_) names += (names.empty() ? "" : ", ") + quote_name(key.name);
  session_->core().log(LogLevel::kWarning, name_of(kind_) + names + " was lost: " + why());
}

void Ownership::on_session_lost() {
  if (!ended_) log_loss();
  session_->core().firing().fire(lost_);
  end();
}

Task<void> Ownership::await_loss() {
  if (!session_->held()) {
    (void)co_await session_->loss();
  } else {
    gone();
    if (!gone_) co_return;
  }
  (void)co_await wait_for(session_->core(), lost(), Limit(after(kLossSignalledWithin)));
}

void Ownership::end() {
  std::shared_ptr<Follower> follower;
  {
    const MutexGuard lock(mutex_);
    if (ended_.exchange(true)) return;
    session_->core().loop().cancel(timer_);
    follower.swap(follower_);
  }
  if (follower) follower->end();
}

void Ownership::suspend() {
  const MutexGuard lock(mutex_);
  CONCLAVE_INVARIANT(!suspended_);
  suspended_ = true;
}

void Ownership::resume() {
  {
    const MutexGuard lock(mutex_);
    CONCLAVE_INVARIANT(suspended_);
    suspended_ = false;
    if (!gone_while_suspended_) return;
  }
  gone();
}

std::string Ownership::why() const {
  if (max_hold_ && overdue()) return "its max_hold of " + std::to_string(max_hold_->count()) + " ms has ended";
  if (!gone_before_session_ && !session_->held()) return "the session is lost: " + session_->why();
  return kind_ == HoldKind::kClaim ? "its item or its key was removed or rewritten" : "its key was removed";
}

void Ownership::gone() {
  const bool session_held = session_->held();
  {
    const MutexGuard lock(mutex_);
    if (ended_ || gone_) return;
    if (suspended_) {
      gone_while_suspended_ = true;
      return;
    }
    gone_before_session_ = session_held;
    gone_ = true;
  }
  if (const LockKey& first = keys_.front(); first.marker != first.key || kind_ == HoldKind::kClaim)
    remove_in_background(session_, first, {});
  session_->check_now();  // most likely its lease is gone
  log_loss();
  session_->core().firing().fire(lost_);
}

}  // namespace conclave::inline v1::internal
