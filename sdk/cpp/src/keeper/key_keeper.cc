#include "keeper/key_keeper.h"

#include <algorithm>
#include <utility>

#include "client/calls/waits.h"
#include "client/login.h"
#include "runtime/weak_call.h"

namespace conclave::inline v1::internal {

namespace {

using Goal = LeasedKey::Goal;

constexpr std::chrono::milliseconds kFollowDelayMax{500};
constexpr std::size_t kFormerLeasesMax = 4;  // the cluster has granted that many since, so older ones have expired

}  // namespace

std::shared_ptr<KeyKeeper> KeyKeeper::start(const std::shared_ptr<Core>& core, Options options) {
  auto keeper = std::make_shared<KeyKeeper>(core, std::move(options));
  core->spawn(owning(keeper, keeper->run()));
  return keeper;
}

KeyKeeper::KeyKeeper(std::shared_ptr<Core> core, Options options)
    : core_(std::move(core)),
      options_(std::move(options)),
      opener_(std::make_shared<SessionOpener>(core_, *this, options_.lease)) {}

void KeyKeeper::add(std::shared_ptr<LeasedKey> key) {
  const MutexGuard lock(mutex_);
  added_.push_back(std::move(key));
  wake();
}

bool KeyKeeper::holds_lease() const {
  const MutexGuard lock(mutex_);
  return latest_session_ && latest_session_->held();
}

void KeyKeeper::end() {
  const MutexGuard lock(mutex_);
  if (!stop_.stop_requested() && !finished_.stop_requested()) busy_ = core_->busy();
  stop_.request_stop();
}

Task<Status> KeyKeeper::wait_until_revoked(Limit limit) {
  Status revoked = co_await wait_for(*core_, finished_.get_token(), limit);
  if (!revoked) revoked.error().message = "not confirmed yet: the keys are removed in the background, or expire";
  if (revoked && session_) revoked = co_await session_->revoke(limit);  // session_ no longer changes
  if (!revoked) revoked.error().outcome = Outcome::kMayHaveHappened;
  co_return revoked;
}

// Followers start from a known revision, so they can wait for the pending writes.
Task<void> KeyKeeper::run() {
  TimePoint follow_by = kNever;
  while (!stop_.stop_requested() && !core_->ended()) {
    const std::stop_token next_change = changed_.next();
    update_entries();
    if (lease_lost_) give_up_lease();
    Due due = find_due();
    release_former_lease();
    if (follow_by != kNever && (due.batch.empty() || follow_by <= BootClock::now())) {
      follow_by = kNever;
      start_followers();
    }
    if (due.needs_session) opener_->open();
    if (due.batch.empty() && !due.refused) {
      (void)co_await wait_for(*core_, next_change, Limit(due.wake_at, stop_.get_token()));
      continue;
    }
    follow_by = std::min(follow_by, after(kFollowDelayMax));
    co_await settle(due.batch);
    if (due.refused && !lease_lost_) co_await settle(Batch(1, due.refused));
  }
  co_await finish();
}

void KeyKeeper::update_entries() {
  std::erase_if(entries_, [](const EntryPtr& entry) { return entry->ended; });
  Keys added;
  {
    const MutexGuard lock(mutex_);
    added.swap(added_);
  }
  for (auto& key : added) {
    auto entry = std::make_shared<Entry>();
    for (const EntryPtr& earlier : entries_)
      if (earlier->key->key() == key->key()) entry->predecessor = earlier;
    entry->key = std::move(key);
    entry->refused_backoff = options_.lease.refused_backoff;
    entries_.push_back(std::move(entry));
  }
}

KeyKeeper::Due KeyKeeper::find_due() {
  const TimePoint now = BootClock::now();
  Due due;
  for (const EntryPtr& entry : entries_) {
    const auto earlier = entry->predecessor.lock();
    if (entry->ended || (earlier && !earlier->ended)) continue;
    const LeasedKey::Plan plan = entry->key->plan();
    if (std::exchange(entry->goal, plan.goal) != Goal::kRemove && plan.goal == Goal::kRemove) entry->retry_at = {};
    // Anything after our own last write is another client's doing, or the end of our lease.
    if (entry->changed_at.exchange(0) > (entry->yielded ? 0 : entry->mod_revision)) entry->look = true;
    if (plan.goal == Goal::kWait || (plan.goal == Goal::kUpdate && !entry->key->may_exist())) continue;
    const bool work =
        plan.goal == Goal::kRemove || entry->look || (!entry->yielded && entry->stored_version != plan.version);
    const TimePoint work_at = std::max(work ? now : plan.prepare_at, entry->retry_at);
    if (work_at > now) {
      due.wake_at = std::min(due.wake_at, work_at);
    } else if (!session_ && plan.goal != Goal::kRemove) {
      due.needs_session = true;
    } else if (entry->refused) {
      if (!due.refused || entry->retry_at < due.refused->retry_at) due.refused = entry;
    } else if (due.batch.size() < OpBatcher::kOpsMax) {
      due.batch.push_back(entry);
    }
  }
  return due;
}

Task<void> KeyKeeper::settle(Batch batch) {
  Batch leaving;
  for (const EntryPtr& entry : batch) {
    entry->refused = false;
    if (entry->goal == Goal::kRemove) leaving.push_back(entry);
  }
  std::erase_if(batch, [](const EntryPtr& entry) { return entry->goal == Goal::kRemove; });
  co_await remove(leaving);
  co_await prepare(batch);
  co_await look(batch);
  std::erase_if(batch, [](const EntryPtr& entry) {
    return entry->ended || entry->yielded || entry->stored_version == entry->key->plan().version;
  });
  co_await write(batch);
}

Task<void> KeyKeeper::prepare(Batch& batch) {
  if (!options_.prepare || batch.empty()) co_return;
  Keys keys;
  for (const EntryPtr& entry : batch) keys.push_back(entry->key);
  const std::vector<Status> results = co_await options_.prepare(keys, batcher_, stop_.get_token());
  for (std::size_t i = 0; i < results.size(); ++i)
    if (!results[i]) failed(*std::exchange(batch[i], nullptr), results[i].error());
  std::erase(batch, nullptr);
}

Task<void> KeyKeeper::look(Batch& batch) {
  Batch reading;
  std::vector<Op> reads;
  for (const EntryPtr& entry : batch) {
    // A new key is rarely there, and its write checks that. Several keys share a read, so they would gain little.
    if (std::exchange(entry->untried, false) && batch.size() == 1) entry->look = false;
    if (!entry->look) continue;
    reading.push_back(entry);
    reads.push_back(op::get(entry->key->key()));
  }
  const std::uint64_t epoch = core_->history().epoch();
  const auto results = co_await batcher_.run(reads, stop_.get_token());
  for (std::size_t i = 0; i < reading.size(); ++i) {
    if (results[i]) {
      on_found(*reading[i], *results[i]->range(), epoch);
    } else {
      failed(*reading[i], results[i].error());
      std::erase(batch, reading[i]);
    }
  }
}

void KeyKeeper::on_found(Entry& entry, const RangeResult& found, std::uint64_t epoch) {
  entry.look = entry.yielded = false;
  entry.follow_epoch.reset();
  entry.stored_version.reset();
  entry.mod_revision = found.kvs.empty() ? 0 : number(found.kvs.front().mod_revision);
  if (found.kvs.empty()) return entry.key->on_lost(LeasedKey::Loss::kKey, "its key was deleted");
  const KeyValue& kv = found.kvs.front();
  entry.key->on_found(kv);
  if (kv.lease != session_->lease()) {
    const LeasedKey::Yield yield = entry.key->yields_to(kv);
    if (yield == LeasedKey::Yield::kPermanently) end_entry(entry, LeasedKey::End::kAbandoned);
    if (yield != LeasedKey::Yield::kWhileTaken) return;
    entry.yielded = true;
    entry.key->may_exist_ = false;
    entry.former_leases.clear();
    entry.follow_epoch = epoch;
    return;
  }
  entry.key->may_exist_ = true;
  if (const LeasedKey::Value wanted = entry.key->value(); wanted.text == kv.value) stored(entry, wanted.version, epoch);
}

Task<void> KeyKeeper::write(Batch batch) {
  std::vector<std::uint64_t> versions;
  std::vector<bool> assumes;
  std::vector<Op> puts;
  for (const EntryPtr& entry : batch) {
    LeasedKey& key = *entry->key;
    LeasedKey::Value value = key.value();
    key.may_exist_ = true;
    versions.push_back(value.version);
    Txn txn;
    const auto missing = key.take_assumption();
    assumes.push_back(missing.has_value());
    if (missing) txn.when(compare::mod_revision(*missing) == 0);
    txn.when(compare::mod_revision(key.key()) == entry->mod_revision)
        .then(op::put(key.key(), std::move(value.text), {.lease = session_->lease()}));
    puts.push_back(op::txn(std::move(txn)));
  }
  const std::uint64_t epoch = core_->history().epoch();
  const std::uint64_t unanswered = batcher_.unanswered();
  const auto results = co_await batcher_.run(puts, stop_.get_token());
  for (std::size_t i = 0; i < batch.size(); ++i) {
    Entry& entry = *batch[i];
    const Result<OpResult>& result = results[i];
    // Once the key has changed, a put that expects it to exist can no longer be applied.
    if (batcher_.unanswered() != unanswered && (entry.mod_revision == 0 || !result)) entry.uncertain = true;
    // A refusal may concern only the assumption, which the next write does not have.
    if (!result && !(assumes[i] && refused_for_content(result.error()))) failed(entry, result.error());
    // The compare fails if another client was faster, or if an earlier attempt was applied.
    entry.look = !result || !result->txn()->succeeded;
    if (entry.look) continue;
    entry.mod_revision = number(result->txn()->revision);
    if (assumes[i]) entry.key->on_assumption_held(result->txn()->revision, epoch);
    stored(entry, versions[i], epoch);
  }
}

// A newer owner's key has another lease.
Op KeyKeeper::last_write(const Entry& entry, std::string text) const {
  const std::string& key = entry.key->key();
  return op::txn(Txn()
                     .when(compare::lease(key) == session_->lease())
                     .then(op::put(key, std::move(text), {.lease = session_->lease()})));
}

Op KeyKeeper::removal(const Entry& entry) const {
  const std::string& key = entry.key->key();
  const auto under = [&key](LeaseId lease) { return Txn().when(compare::lease(key) == lease).then(op::del(key)); };
  std::vector<LeaseId> leases = entry.former_leases;
  for (const LeaseId lease : earlier_leases_)
    if (std::ranges::count(leases, lease) == 0 && leases.size() < kFormerLeasesMax) leases.push_back(lease);
  if (entry.key->may_exist()) leases.push_back(session_->lease());
  Txn txn = under(leases.front());
  for (std::size_t i = 1; i < leases.size(); ++i) txn = under(leases[i]).otherwise(op::txn(txn));
  return op::txn(std::move(txn));
}

Task<void> KeyKeeper::remove(Batch batch) {
  Batch marked;
  std::vector<std::uint64_t> versions;
  std::vector<Op> ops;
  for (const EntryPtr& entry : batch) {
    if (!entry->key->may_exist()) {
      if (entry->former_leases.empty()) end_entry(*entry, LeasedKey::End::kRemoved);
    } else if (auto last = entry->key->last_value()) {
      marked.push_back(entry);
      versions.push_back(last->version);
      ops.push_back(last_write(*entry, std::move(last->text)));
    }
  }
  auto results = co_await batcher_.run(ops, stop_.get_token());
  for (std::size_t i = 0; i < marked.size(); ++i) {
    results[i] ? marked[i]->key->on_stored(versions[i]) : failed(*marked[i], results[i].error());
    if (!results[i]) std::erase(batch, marked[i]);
  }

  std::erase_if(batch, [](const EntryPtr& entry) { return entry->ended; });
  ops.clear();
  for (const EntryPtr& entry : batch) ops.push_back(removal(*entry));
  results = co_await batcher_.run(ops, stop_.get_token());
  for (std::size_t i = 0; i < batch.size(); ++i)
    results[i] ? end_entry(*batch[i], LeasedKey::End::kRemoved) : failed(*batch[i], results[i].error());
}

// The end of the lease deletes all keys at once, so only their last values are written first.
Task<void> KeyKeeper::finish() {
  opener_->end();
  update_entries();
  std::vector<Op> marks;
  for (const EntryPtr& entry : entries_) {
    auto last = entry->key->may_exist() ? entry->key->last_value() : std::nullopt;
    if (last) marks.push_back(last_write(*entry, std::move(last->text)));
    end_entry(*entry, LeasedKey::End::kAbandoned);
  }
  entries_.clear();
  release_former_lease();
  const Status marked = co_await batcher_.run_while_closing(marks);
  if (!marked && cluster_refused(marked.error()) && marked.error().code != Code::kFailedPrecondition)
    core_->log_exactly(LogLevel::kWarning, options_.owner + " was closed, and cannot mark its keys as leaving: " +
                                               to_string(marked.error()));
  if (session_) {
    session_->lose(options_.owner + " was closed", false, LogLevel::kInfo);
    session_->revoke_in_background();
  }
  const MutexGuard lock(mutex_);
  busy_ = nullptr;
  finished_.request_stop();
}

void KeyKeeper::stored(Entry& entry, std::uint64_t version, std::uint64_t epoch) {
  entry.stored_version = version;
  entry.former_leases.clear();
  entry.follow_epoch = epoch;
  entry.backoff.reset();
  entry.refused_backoff.reset();
  entry.key->on_stored(version);
}

void KeyKeeper::failed(Entry& entry, const Error& error) {
  if (error.code == Code::kNotFound || error.detail.cause == ErrorCause::kLeaseNotFound) {
    lease_lost_ = true;
    return;
  }
  const bool denied = usual_outcome(error.code) == Outcome::kNeverWorks && !Login::caused(error);
  entry.refused = refused_for_content(error);
  entry.retry_at = after((denied ? entry.refused_backoff : entry.backoff).next());
  if (!stop_.stop_requested() && !core_->closed()) entry.key->on_error(error);  // both cancel the calls in flight
}

void KeyKeeper::end_entry(Entry& entry, LeasedKey::End end) {
  entry.ended = true;
  entry.key->may_exist_ = false;
  if (entry.follower) std::exchange(entry.follower, nullptr)->end();
  entry.key->on_end(end == LeasedKey::End::kRemoved && entry.uncertain ? LeasedKey::End::kRemovedForNow : end);
}

void KeyKeeper::start_followers() {
  for (const EntryPtr& entry : entries_) {
    entry->key->on_idle();
    const auto epoch = std::exchange(entry->follow_epoch, std::nullopt);
    if (!epoch || entry->follower) continue;
    const auto report = weak_call(this, [weak = std::weak_ptr(entry)](KeyKeeper& self, Revision revision) {
      if (const auto changed = weak.lock()) changed->changed_at = number(revision);
      self.wake();
    });
    const auto on_list = [report](Listing now) {
      report(now.keys().empty() ? now.revision : now.keys().front().mod_revision);
    };
    const std::string& key = entry->key->key();
    entry->follower = std::make_shared<Follower>(
        core_,
        Follower::Options{.ranges = {{.key = key, .from = Revision{entry->mod_revision + 1}}},
                          .name = key,
                          .log_gaps = false,
                          .epoch = epoch},
        Follower::Hooks{.on_list = on_list, .on_batch = [report](const WatchBatch& batch) { report(batch.revision); }});
    entry->follower->start();
  }
}

void KeyKeeper::on_session(std::shared_ptr<SessionCore> session) {
  session->keep_lease_when_lost();
  session_ = std::move(session);
  const MutexGuard lock(mutex_);
  latest_session_ = session_;
  wake();
}

void KeyKeeper::on_grant_failed(const Error& error) {
  if (stop_.stop_requested() || core_->closed()) return;
  for (const EntryPtr& entry : entries_)
    if (!entry->ended && entry->goal != Goal::kWait) entry->key->on_error(error);
}

void KeyKeeper::on_session_lost(LeaseId lease) {
  if (!session_ || session_->lease() != lease) return;
  lease_lost_ = true;
  wake();
}

// All keys start over, under the next lease.
void KeyKeeper::give_up_lease() {
  lease_lost_ = false;
  if (!session_) return;
  former_ = std::exchange(session_, nullptr);  // an earlier one is left to expire
  former_->lose("the lease was not found on the server", false);
  earlier_leases_.insert(earlier_leases_.begin(), former_->lease());
  if (earlier_leases_.size() > kFormerLeasesMax) earlier_leases_.pop_back();
  const std::string why = "the lease was lost (" + former_->why() + ")";
  for (const EntryPtr& entry : entries_) {
    std::vector<LeaseId>& leases = entry->former_leases;
    if (entry->key->may_exist_.exchange(false)) leases.push_back(former_->lease());
    if (leases.size() > kFormerLeasesMax) leases.erase(leases.begin());
    entry->uncertain = entry->refused = false;
    entry->look = true;
    entry->retry_at = {};
    entry->follow_epoch.reset();
    if (entry->follower) std::exchange(entry->follower, nullptr)->end();
    entry->key->on_lost(LeasedKey::Loss::kLease, why);
  }
}

// The cluster may still have a lease that the client has given up. Revoking it before its keys have moved to the next
// lease would remove healthy instances from every view.
void KeyKeeper::release_former_lease() {
  const auto moving = [](const EntryPtr& entry) {
    return !entry->former_leases.empty() && entry->goal == Goal::kStore;
  };
  if (former_ && std::ranges::none_of(entries_, moving)) std::exchange(former_, nullptr)->revoke_in_background();
}

}  // namespace conclave::inline v1::internal
