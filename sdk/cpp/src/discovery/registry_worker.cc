// The worker thread of a registry: the lease, and each registration's way into and out of the cluster.
#include <algorithm>
#include <atomic>
#include <iterator>
#include <utility>

#include "discovery/record.h"
#include "discovery/registry_core.h"

namespace conclave::inline v1::internal {

namespace {

constexpr std::chrono::milliseconds kWatchDelayMax{500};
constexpr std::chrono::seconds kWatchKeyAgain{2};  // after the server refused to watch the key
constexpr std::size_t kStrayGuardsMax = 1000;

// Stands on the server for "the key as this lease made it": a newer instance's key has another lease.
Compare still_ours(const std::string& key, const SessionCore& session) {
  return compare::lease(key) == session.lease();
}

Op draining_mark(Instance record, const SessionCore& session) {
  record.draining = true;
  const std::string key = record_key(record);
  Txn mark;
  mark.when(still_ours(key, session)).then(op::put(key, encode_record(record), {.lease = session.lease()}));
  return op::txn(std::move(mark));
}

template <class Predicate>
std::vector<RegistrationPtr> registrations_where(const std::vector<RegistrationPtr>& all, Predicate wanted) {
  std::vector<RegistrationPtr> found;
  std::ranges::copy_if(all, std::back_inserter(found), [&](const RegistrationPtr& one) { return wanted(*one); });
  return found;
}

// The client logs unreachable members itself.
bool cluster_refused(const Error& error) {
  return error.code != Code::kUnavailable && error.code != Code::kDeadlineExceeded && error.code != Code::kCancelled;
}

// Of two registrations of one id: which came later. The text decides what the clock does not.
bool newer(const Instance& a, const Instance& b) {
  return a.started_ms != b.started_ms ? a.started_ms > b.started_ms : a.start > b.start;
}

}  // namespace

// Watches start from a known revision, so they can wait for the pending writes. They then share few streams.
void RegistryCore::work(const std::stop_token& stop) {
  Lock lock(mutex_);
  TimePoint watch_by = kNever;
  while (!stop.stop_requested()) {
    if (lease_lost_) give_up_lease(lock);
    const std::uint64_t seen = changes_;
    release_former_lease(lock);
    if (drop_ended(lock)) continue;
    for (const auto& registration : registrations_) read_watch(*registration);
    Due due = find_due();
    if (watch_by != kNever && (due.batch.empty() || watch_by <= BootClock::now())) {
      watch_by = kNever;
      start_watches();
    }
    if (due.needs_session) opener_->open();
    if (due.batch.empty() && !due.refused) {
      (void)wait(lock, due.wake_at, stop, [&] { return changes_ != seen; });
      continue;
    }
    watch_by = std::min(watch_by, after(kWatchDelayMax));
    settle(lock, std::move(due.batch), stop);
    if (due.refused && !lease_lost_) settle(lock, {due.refused}, stop);
  }
}

bool RegistryCore::drop_ended(Lock& lock) {
  Batch ended = registrations_where(registrations_, [](const RegistrationCore& own) { return own.final(); });
  if (ended.empty()) return false;
  std::erase_if(registrations_, [](const RegistrationPtr& own) { return own->final(); });
  for (const auto& own : ended) {
    if (own->uncertain) stray_guards_.push_back(StrayRecordGuard::start(core_, own->record));
    if (stray_guards_.size() > kStrayGuardsMax) stray_guards_.pop_front();
  }
  lock.unlock();
  ended.clear();  // their callbacks may own the registry
  lock.lock();
  return true;
}

RegistryCore::Due RegistryCore::find_due() const {
  const auto now = BootClock::now();
  Due due;
  for (const RegistrationPtr& registration : registrations_) {
    const RegistrationCore& own = *registration;
    if (own.final()) continue;
    if (const auto earlier = own.predecessor.lock(); earlier && !earlier->final()) continue;
    const bool work = own.removal || (own.health_known && (own.look || own.write));
    const bool follows = own.health_known && !own.record.draining;
    const TimePoint work_at = std::max(work ? now : follows ? own.own_override.read_at() : kNever, own.retry_at);
    if (work_at > now) {
      due.wake_at = std::min(due.wake_at, work_at);
    } else if (!session_ && !own.removal) {
      due.needs_session = true;
    } else if (own.refused) {
      if (!due.refused || own.retry_at < due.refused->retry_at) due.refused = registration;
    } else if (due.batch.size() < OpBatcher::kOpsMax) {
      due.batch.push_back(registration);
    }
  }
  return due;
}

bool RegistryCore::needs_session() {
  const Lock lock(mutex_);
  return find_due().needs_session;
}

void RegistryCore::on_session(std::shared_ptr<SessionCore> session) {
  session->keep_lease_when_lost();
  const Lock lock(mutex_);
  session_ = std::move(session);
  changed();
}

void RegistryCore::on_grant_failed(const Error& error) {
  const Lock lock(mutex_);
  for (const auto& registration : registrations_)
    if (registration->health_known) report(*registration, error);
}

void RegistryCore::on_session_lost(LeaseId lease) {
  const Lock lock(mutex_);
  if (!session_ || session_->lease() != lease) return;
  lease_lost_ = true;
  changed();
}

// All registrations start over, under the next lease.
void RegistryCore::give_up_lease(Lock& lock) {
  lease_lost_ = false;
  const auto session = std::move(session_);
  session_ = nullptr;
  lock.unlock();
  if (session) session->lose("the lease was not found on the server", false);
  lock.lock();
  if (session) former_ = session;  // an earlier one is left to expire
  for (const auto& registration : registrations_) {
    registration->in_cluster = false;
    registration->draining_stored = false;
    registration->uncertain = false;
    registration->refused = false;
    registration->own_override.unwatch();  // the watch may lag after the same fault
    registration->look = true;
    registration->write = true;
    registration->retry_at = {};
    if (registration->state == RegistrationState::kRegistered)
      set_state(*registration, RegistrationState::kRegistering,
                "the lease was lost (" + (session ? session->why() : std::string()) + "); registering again");
  }
  changed();
}

// The cluster may still have a lease that the client has given up. Revoking it before its records have moved to the
// next lease would remove healthy instances from every view.
void RegistryCore::release_former_lease(Lock& lock) {
  const auto moving = [](const RegistrationPtr& r) { return r->ever && r->state == RegistrationState::kRegistering; };
  if (!former_ || std::ranges::any_of(registrations_, moving)) return;
  const auto former = std::exchange(former_, nullptr);
  lock.unlock();
  former->revoke_in_background();
  lock.lock();
}

void RegistryCore::settle(Lock& lock, Batch batch, const std::stop_token& stop) {
  const auto expired_while_draining = [](const RegistrationPtr& own) {
    return own->record.draining && !own->in_cluster;
  };
  for (const auto& own : batch) {
    own->refused = false;
    if (expired_while_draining(own)) own->look = own->write = false;
  }
  const Batch leaving = registrations_where(batch, [](const RegistrationCore& own) { return own.removal; });
  std::erase_if(batch, [&](const RegistrationPtr& own) { return own->removal || expired_while_draining(own); });
  remove(lock, leaving, stop);
  read_overrides(lock, batch, stop);
  look(lock, batch, stop);
  write(lock, registrations_where(batch, [](const RegistrationCore& own) { return own.write && !own.final(); }), stop);
}

// Precedes the first write, so that a drained instance never publishes its Addr.
void RegistryCore::read_overrides(Lock& lock, Batch& batch, const std::stop_token& stop) {
  Batch reading = registrations_where(batch, [now = BootClock::now()](const RegistrationCore& own) {
    return !own.record.draining && own.own_override.read_at() <= now;
  });
  if (reading.empty()) return;
  lock.unlock();
  std::erase_if(reading,
                [&](const RegistrationPtr& own) { return !own->own_override.may_read(*core_, permissions_, stop); });
  lock.lock();
  std::vector<Op> reads;
  for (const auto& own : reading) reads.push_back(op::get(own->own_override.key()));
  const std::uint64_t epoch = core_->history().epoch();
  const auto results = send(lock, reads, stop);
  for (std::size_t i = 0; i < reading.size(); ++i) {
    RegistrationCore& own = *reading[i];
    const std::string before = own.own_override.value();
    if (const Status read = own.own_override.on_read(*core_, results[i], epoch); !read) {
      failed(own, read.error());
      std::erase(batch, reading[i]);
    }
    own.on_override(before);
  }
}

std::vector<Result<OpResult>> RegistryCore::send(Lock& lock, const std::vector<Op>& ops, const std::stop_token& stop) {
  if (ops.empty()) return {};
  lock.unlock();
  auto results = batcher_.run(ops, stop);
  lock.lock();
  return results;
}

void RegistryCore::failed(RegistrationCore& registration, const Error& error) {
  if (error.code == Code::kNotFound || error.detail.cause == ErrorCause::kLeaseNotFound) {
    lease_lost_ = true;
    return;
  }
  report(registration, error);
  registration.refused = refused_for_content(error);
  registration.retry_at = after(registration.backoff.next());
}

void RegistryCore::report(RegistrationCore& registration, const Error& error) {
  if (ended_ || core_->closed() || registration.final()) return;  // a shutdown cancels the calls in flight
  registration.why = to_string(error);
  if (!cluster_refused(error) || std::exchange(registration.reported, error.message) == error.message) return;
  const char* const action = registration.record.draining ? ": cannot deregister" : ": cannot register";
  core_->log(LogLevel::kWarning, registration.key + action + ", retrying: " + registration.why);
  if (registration.state != RegistrationState::kRegistered) registration.notify();
}

void RegistryCore::displaced(RegistrationCore& registration, const Instance& by) {
  registration.in_cluster = false;
  end_watch(registration);
  set_state(registration, RegistrationState::kDisplaced,
            "a newer instance took the id " + registration.id + ": " + by.host_port() + ", start " + by.start);
}

void RegistryCore::look(Lock& lock, Batch& batch, const std::stop_token& stop) {
  const Batch reading = registrations_where(batch, [](const RegistrationCore& own) { return own.look; });
  std::vector<Op> reads;
  for (const auto& own : reading) reads.push_back(op::get(own->key));
  const std::uint64_t epoch = core_->history().epoch();
  const auto results = send(lock, reads, stop);
  for (std::size_t i = 0; i < reading.size(); ++i) {
    if (results[i]) {
      on_found(*reading[i], *results[i]->range(), epoch);
    } else {
      failed(*reading[i], results[i].error());
      std::erase(batch, reading[i]);
    }
  }
}

// What the key holds now. A first registration takes the id over; later on, a newer instance keeps it.
void RegistryCore::on_found(RegistrationCore& own, const RangeResult& found, std::uint64_t epoch) {
  own.look = false;
  own.watch_epoch.reset();
  if (found.kvs.empty()) {
    own.mod_revision = 0;
    own.write = true;
    if (own.state == RegistrationState::kRegistered)
      set_state(own, RegistrationState::kRegistering, "its key was deleted; registering again");
    return;
  }
  const KeyValue& kv = found.kvs.front();
  const auto there = decode_record(kv.key, kv.value);
  if (there && there->start != own.record.start && own.ever && newer(*there, own.record)) {
    displaced(own, *there);
    return;
  }
  own.mod_revision = number(kv.mod_revision);
  own.write = true;
  if (there && there->start == own.record.start && session_ && kv.lease == session_->lease()) {
    own.ever = true;
    own.in_cluster = true;
    own.draining_stored = there->draining;
    own.write = kv.value != own.encoded();
    if (!own.write) {
      own.updates_stored = own.updates;
      changed();
    }
    own.watch_epoch = epoch;
    if (!own.write && own.state == RegistrationState::kRegistering)
      set_state(own, RegistrationState::kRegistered, "registered");
  }
}

void RegistryCore::write(Lock& lock, const Batch& batch, const std::stop_token& stop) {
  struct Sent {
    std::string text;
    bool draining;
    std::uint64_t updates;
  };
  std::vector<Sent> sent;
  std::vector<Op> puts;
  for (const auto& own : batch) {
    sent.push_back({own->encoded(), own->record.draining, own->updates});
    own->in_cluster = true;
    own->write = false;  // set again by a change during the request
    Txn txn;
    txn.when(compare::mod_revision(own->key) == own->mod_revision)
        .then(op::put(own->key, sent.back().text, {.lease = session_->lease()}));
    puts.push_back(op::txn(std::move(txn)));
  }
  const std::uint64_t epoch = core_->history().epoch();
  const std::uint64_t unanswered = batcher_.unanswered();
  const auto results = send(lock, puts, stop);
  for (std::size_t i = 0; i < batch.size(); ++i) {
    RegistrationCore& own = *batch[i];
    const Result<OpResult>& stored = results[i];
    // Once the key has changed, a put that expects it to exist can no longer be applied.
    if (batcher_.unanswered() != unanswered && (own.mod_revision == 0 || !stored)) own.uncertain = true;
    if (!stored) failed(own, stored.error());
    // The compare fails if another client was faster, or if an earlier attempt was applied.
    if (!stored || !stored->txn()->succeeded) {
      own.look = own.write = true;
      continue;
    }
    own.mod_revision = number(stored->txn()->revision);
    own.ever = true;
    own.draining_stored = sent[i].draining;
    own.write = own.write && own.encoded() != sent[i].text;
    own.updates_stored = own.write ? sent[i].updates : own.updates;
    own.backoff.reset();
    own.reported.clear();
    own.watch_epoch = epoch;
    if (own.state == RegistrationState::kRegistering) set_state(own, RegistrationState::kRegistered, "registered");
    changed();
  }
}

void RegistryCore::mark_draining(Lock& lock, const Batch& batch, const std::stop_token& stop) {
  std::vector<Op> marks;
  for (const auto& own : batch) {
    own->record.draining = true;
    marks.push_back(draining_mark(own->record, *session_));
  }
  const auto results = send(lock, marks, stop);
  for (std::size_t i = 0; i < batch.size(); ++i) {
    batch[i]->draining_stored = results[i].has_value();
    if (!results[i]) failed(*batch[i], results[i].error());
  }
}

void RegistryCore::remove(Lock& lock, const Batch& batch, const std::stop_token& stop) {
  const auto gone = [this](RegistrationCore& own) {
    own.in_cluster = false;
    end_watch(own);
    set_state(own, RegistrationState::kGone, "removed");
  };
  Batch stored;
  for (const auto& own : batch) own->in_cluster&& session_ ? stored.push_back(own) : gone(*own);
  mark_draining(lock, registrations_where(stored, [](const auto& own) { return !own.draining_stored; }), stop);
  std::erase_if(stored, [](const RegistrationPtr& own) { return !own->draining_stored; });
  std::vector<Op> deletes;
  for (const auto& own : stored)
    deletes.push_back(op::txn(Txn().when(still_ours(own->key, *session_)).then(op::del(own->key))));
  const auto results = send(lock, deletes, stop);
  for (std::size_t i = 0; i < stored.size(); ++i) {
    RegistrationCore& own = *stored[i];
    if (!results[i]) {
      failed(own, results[i].error());
    } else {
      gone(own);
    }
  }
}

std::function<void()> RegistryCore::watch_listener(const RegistrationPtr& registration) {
  return [weak = weak_from_this(), weak_own = std::weak_ptr(registration)] {
    const auto self = weak.lock();
    const auto own = weak_own.lock();
    if (!self || !own) return;
    Lock lock(self->mutex_);
    own->watch_news = true;
    self->changed();
  };
}

void RegistryCore::start_watches() {
  for (const auto& own : registrations_) {
    if (own->own_override.needs_watch()) own->own_override.watch(core_, watch_listener(own));
    const auto epoch = std::exchange(own->watch_epoch, std::nullopt);
    if (!epoch || own->watch) continue;
    own->watch = std::make_shared<WatchCore>(
        core_, WatchOptions{.key = own->key, .from = Revision{own->mod_revision + 1}}, *epoch);
    own->watch->set_listener(watch_listener(own));
    own->watch->start();
  }
}

void end_watch(RegistrationCore& registration) {
  registration.own_override.unwatch();
  registration.watch_epoch.reset();
  if (!registration.watch) return;
  registration.watch->set_listener(nullptr);  // its last word would come back to the one who holds the mutex
  registration.watch->end({.code = Code::kFailedPrecondition, .message = "the registration has ended"});
  registration.watch = nullptr;
}

// Anything after our own last write is somebody else's, or the end of our lease.
void RegistryCore::read_watch(RegistrationCore& registration) {
  if (!std::exchange(registration.watch_news, false)) return;
  const std::string before = registration.own_override.value();
  registration.own_override.poll();
  registration.on_override(before);
  if (!registration.watch) return;
  while (const auto batch = registration.watch->try_next())
    if (batch->gap || number(batch->revision) > registration.mod_revision) registration.look = true;
  if (const auto why = registration.watch->ended()) {
    core_->log(LogLevel::kWarning, registration.key + ": cannot watch the key: " + to_string(*why));
    registration.watch = nullptr;
    registration.look = true;
    registration.retry_at = after(kWatchKeyAgain);
  }
}

namespace {

struct Farewell {
  Farewell(std::shared_ptr<SessionCore> leaving, std::function<void()> left)
      : session(std::move(leaving)), busy(session->core().busy()), left_(std::move(left)) {}
  ~Farewell() {
    session->lose("the registry was closed", false, LogLevel::kInfo);
    session->revoke_in_background();
    left_();
  }
  Farewell(const Farewell&) = delete;
  Farewell& operator=(const Farewell&) = delete;
  const std::shared_ptr<SessionCore> session;
  const std::shared_ptr<void> busy;
  std::atomic<bool> warned{false};

 private:
  const std::function<void()> left_;
};

}  // namespace

// The end of the lease takes all keys away at once. All that is needed before is that nobody takes it for an expiry.
void say_farewell(const OpBatcher& batcher, std::shared_ptr<SessionCore> session, const std::vector<Instance>& records,
                  std::function<void()> left) {
  const auto farewell = std::make_shared<Farewell>(std::move(session), std::move(left));
  std::vector<Op> marks;
  marks.reserve(records.size());
  for (const Instance& record : records) marks.push_back(draining_mark(record, *farewell->session));
  batcher.run_in_background(marks, [farewell](const Error& error) {
    if (!cluster_refused(error) || error.code == Code::kFailedPrecondition) return;  // closed
    if (farewell->warned.exchange(true)) return;
    farewell->session->core().log(LogLevel::kWarning,
                                  "cannot mark the records of a closed registry as draining: " + to_string(error));
  });
}

}  // namespace conclave::inline v1::internal
