// The worker thread of a registry: the lease, and each registration's way into and out of the cluster.
#include <algorithm>
#include <utility>

#include "codec/codec.h"
#include "discovery/record.h"
#include "discovery/registry_core.h"
#include "runtime/random.h"

namespace conclave::inline v1::internal {

namespace {

constexpr std::chrono::seconds kFarewellCall{2};
constexpr std::size_t kMarksOfATxn = 100;          // etcd allows 128 operations
constexpr std::chrono::seconds kSecondPass{1};     // after a removal that an unanswered put may follow
constexpr std::chrono::seconds kWatchKeyAgain{2};  // after the server refused to watch the key

// Stands on the server for "the key as this lease made it": a newer instance's key has another lease.
Compare still_ours(const std::string& key, const SessionCore& session) {
  return compare::lease(key) == session.lease();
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

void RegistryCore::work(const std::stop_token& stop) {
  Lock lock(mutex_);
  while (!stop.stop_requested()) {
    if (lease_lost_) give_up_lease(lock);
    const std::uint64_t seen = changes_;
    release_former_lease(lock);
    std::erase_if(registrations_, [](const RegistrationPtr& r) { return r->final(); });
    for (const auto& registration : registrations_) read_watch(*registration);
    TimePoint wake_at = kNever;
    if (const RegistrationPtr due = next(wake_at)) {
      if (due->removal || session_) {
        settle(lock, due, stop);
        continue;
      }
      opener_->open();
    }
    (void)wait(lock, wake_at, stop, [&] { return changes_ != seen; });
  }
}

// The next registration with something to do, else when to look again. Of two with one key, the earlier goes first: it
// is on its way out.
RegistrationPtr RegistryCore::next(TimePoint& wake_at) const {
  const auto now = BootClock::now();
  for (std::size_t i = 0; i < registrations_.size(); ++i) {
    const RegistrationPtr& registration = registrations_[i];
    const bool work =
        registration->removal || (registration->health_known && (registration->look || registration->write));
    const bool follows = registration->health_known && !registration->record.draining;
    const TimePoint work_at = work ? now : follows ? registration->own_override.read_at() : kNever;
    if (registration->final()) continue;
    if (work_at > now) {
      wake_at = std::min(wake_at, work_at);
      continue;
    }
    const auto same = [&](const RegistrationPtr& other) { return other->key == registration->key && !other->final(); };
    if (std::find_if(registrations_.begin(), registrations_.end(), same) !=
        registrations_.begin() + static_cast<std::ptrdiff_t>(i))
      continue;
    if (registration->retry_at <= now) return registration;
    wake_at = std::min(wake_at, registration->retry_at);
  }
  return nullptr;
}

bool RegistryCore::needs_session() {
  const Lock lock(mutex_);
  TimePoint unused = kNever;
  return !session_ && next(unused);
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

void RegistryCore::settle(Lock& lock, const RegistrationPtr& registration, const std::stop_token& stop) {
  if (registration->removal) return remove(lock, registration, stop);
  if (registration->record.draining && !registration->in_cluster) {  // expired while draining: it is out already
    registration->look = false;
    registration->write = false;
    return;
  }
  if (!read_override(lock, registration, stop)) return;
  if (registration->look && !look(lock, registration, stop)) return;
  if (registration->write && !registration->final() && session_) write(lock, registration, stop);
}

// Precedes the first write, so that a drained instance never publishes its Addr.
bool RegistryCore::read_override(Lock& lock, const RegistrationPtr& registration, const std::stop_token& stop) {
  RegistrationCore& own = *registration;
  if (own.record.draining || own.own_override.read_at() > BootClock::now()) return true;
  const std::string before = own.encoded();
  lock.unlock();
  const Status read = own.own_override.read(core_, permissions_, watch_listener(registration), stop);
  lock.lock();
  if (!read) failed(own, read.error());
  own.write = own.write || own.encoded() != before;
  return read.has_value();
}

Result<TxnResult> RegistryCore::commit(Lock& lock, const Txn& txn, const std::stop_token& stop) {
  lock.unlock();
  auto body = encode_txn(txn, core_->keys());
  Result<Reply> reply =
      body ? core_->call(core_->persistent_request(path::kTxn, body->dump(), Effect::kIdempotent), stop)
           : fail(std::move(body.error()));
  lock.lock();
  if (!reply) return fail(std::move(reply.error()));
  return decode_txn(reply->json, core_->keys());
}

void RegistryCore::failed(RegistrationCore& registration, const Error& error) {
  if (error.code == Code::kNotFound || error.detail.cause == ErrorCause::kLeaseNotFound) {
    lease_lost_ = true;
    return;
  }
  report(registration, error);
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

// What the key holds now. A first registration takes the id over; later on, a newer instance keeps it.
bool RegistryCore::look(Lock& lock, const RegistrationPtr& registration, const std::stop_token& stop) {
  RegistrationCore& own = *registration;
  lock.unlock();
  auto body = encode_range({.key = own.key}, core_->keys());
  Result<Reply> reply = body ? core_->call(core_->persistent_request(path::kRange, body->dump(), Effect::kNone), stop)
                             : fail(std::move(body.error()));
  lock.lock();
  if (!reply) {
    failed(own, reply.error());
    return false;
  }
  const RangeResult found = decode_range(reply->json, core_->keys());
  own.look = false;
  if (found.kvs.empty()) {
    own.mod_revision = 0;
    own.write = true;
    if (own.state == RegistrationState::kRegistered)
      set_state(own, RegistrationState::kRegistering, "its key was deleted; registering again");
    return true;
  }
  const KeyValue& kv = found.kvs.front();
  const auto there = decode_record(kv.key, kv.value);
  if (there && there->start != own.record.start && own.ever && newer(*there, own.record)) {
    displaced(own, *there);
    return true;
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
    start_watch(registration);
    if (!own.write && own.state == RegistrationState::kRegistering)
      set_state(own, RegistrationState::kRegistered, "registered");
  }
  return true;
}

void RegistryCore::write(Lock& lock, const RegistrationPtr& registration, const std::stop_token& stop) {
  RegistrationCore& own = *registration;
  const std::string text = own.encoded();
  const bool draining = own.record.draining;
  const std::uint64_t updates = own.updates;
  own.in_cluster = true;
  Txn txn;
  txn.when(compare::mod_revision(own.key) == own.mod_revision)
      .then(op::put(own.key, text, {.lease = session_->lease()}));
  const auto stored = commit(lock, txn, stop);
  if (!stored) {
    own.uncertain = own.uncertain || stored.error().outcome == Outcome::kMayHaveHappened;
    own.look = true;
    return failed(own, stored.error());
  }
  if (!stored->succeeded) {  // somebody was faster, or an unanswered put of ours had arrived
    own.look = true;
    return;
  }
  own.mod_revision = number(stored->revision);
  own.uncertain = false;
  own.ever = true;
  own.draining_stored = draining;
  own.write = own.encoded() != text;
  own.updates_stored = own.write ? updates : own.updates;
  own.backoff.reset();
  own.reported.clear();
  start_watch(registration);
  if (own.state == RegistrationState::kRegistering) set_state(own, RegistrationState::kRegistered, "registered");
  changed();
}

void RegistryCore::remove(Lock& lock, const RegistrationPtr& registration, const std::stop_token& stop) {
  RegistrationCore& own = *registration;
  if (own.in_cluster && session_) {
    own.record.draining = true;
    if (!own.draining_stored) {
      Txn mark;
      mark.when(still_ours(own.key, *session_))
          .then(op::put(own.key, encode_record(own.record), {.lease = session_->lease()}));
      const auto marked = commit(lock, mark, stop);
      if (!marked) return failed(own, marked.error());
      own.draining_stored = true;
    }
    if (!session_) return;
    Txn removal;
    removal.when(still_ours(own.key, *session_)).then(op::del(own.key));
    const auto removed = commit(lock, removal, stop);
    if (!removed) return failed(own, removed.error());
    if (own.uncertain) {  // the unanswered put may arrive after the removal: once more, later
      own.uncertain = false;
      own.draining_stored = false;
      own.retry_at = after(kSecondPass);
      return;
    }
  }
  own.in_cluster = false;
  end_watch(own);
  set_state(own, RegistrationState::kGone, "removed");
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

void RegistryCore::start_watch(const RegistrationPtr& registration) {
  if (registration->watch) return;
  registration->watch = std::make_shared<WatchCore>(
      core_, WatchOptions{.key = registration->key, .from = Revision{registration->mod_revision + 1}});
  registration->watch->set_listener(watch_listener(registration));
  registration->watch->start();
}

void end_watch(RegistrationCore& registration) {
  registration.own_override.unwatch();
  if (!registration.watch) return;
  registration.watch->set_listener(nullptr);  // its last word would come back to the one who holds the mutex
  registration.watch->end({.code = Code::kFailedPrecondition, .message = "the registration has ended"});
  registration.watch = nullptr;
}

// Anything after our own last write is somebody else's, or the end of our lease.
void RegistryCore::read_watch(RegistrationCore& registration) {
  if (!std::exchange(registration.watch_news, false)) return;
  const std::string before = registration.encoded();
  registration.own_override.poll();
  registration.write = registration.write || registration.encoded() != before;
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

 private:
  const std::function<void()> left_;
};

Request farewell_request(const Txn& txn, const Core& core) {
  auto body = encode_txn(txn, core.keys());
  return {.path = path::kTxn,
          .body = body ? body->dump() : std::string(),
          .effect = Effect::kIdempotent,
          .deadline = after(kFarewellCall),
          .budgeted = false,
          .background = true};
}

}  // namespace

// The end of the lease takes all keys away at once. All that is needed before is that nobody takes it for an expiry.
void say_farewell(const std::shared_ptr<Core>& core, std::shared_ptr<SessionCore> session,
                  const std::vector<Instance>& records, std::function<void()> left) {
  const auto farewell = std::make_shared<Farewell>(std::move(session), std::move(left));
  for (std::size_t first = 0; first < records.size(); first += kMarksOfATxn) {
    Txn marks;
    for (std::size_t i = first; i < std::min(first + kMarksOfATxn, records.size()); ++i) {
      Instance record = records[i];
      record.draining = true;
      const std::string key = record_key(record);
      Txn mark;
      mark.when(still_ours(key, *farewell->session))
          .then(op::put(key, encode_record(record), {.lease = farewell->session->lease()}));
      marks.then(op::txn(std::move(mark)));
    }
    core->start(farewell_request(marks, *core), [farewell](const Result<Reply>& reply) {
      if (reply || !cluster_refused(reply.error()) || reply.error().code == Code::kFailedPrecondition)
        return;  // closed
      farewell->session->core().log(
          LogLevel::kWarning, "cannot mark the records of a closed registry as draining: " + to_string(reply.error()));
    });
  }
}

}  // namespace conclave::inline v1::internal
