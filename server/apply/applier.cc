#include "apply/applier.h"

#include <algorithm>
#include <list>
#include <utility>

#include "apply/alarms.h"
#include "auth/sessions.h"
#include "base/check.h"
#include "base/thread.h"
#include "mvcc/content_hash.h"

namespace apply {
namespace {

// The store's pages carry checksums: what cannot be read here was never written by us.
template <class T>
T trusted(Result<T> parsed) {
  CHECK(parsed, parsed ? "" : parsed.error().message);
  return std::move(*parsed);
}

}  // namespace

struct Applier::State {
  State(Parts with, once::Table stored_clients)
      : parts(std::move(with)),
        alarms(trusted(Alarms::parse(parts.store.meta().alarms))),
        members(trusted(Members::parse(parts.store.meta().membership))),
        auth(trusted(auth::State::parse(parts.store.meta().auth.view()))),
        auth_hash(mvcc::auth_hash_of(parts.store.meta().auth.view())) {
    record_hash(parts.store.meta());
    clients = std::move(stored_clients);
    publish_clients(0);
  }

  void publish_clients(int64_t repeats) EXCLUDES(mutex) {
    clients_hash = clients.hash();
    clients_stale = false;
    MutexLock lock(mutex);
    once_stats = {clients.stats(), once_stats.evictions + clients.take_evictions(), once_stats.repeats + repeats};
  }

  void record_hash(const store::Meta& meta) EXCLUDES(mutex) {
    MutexLock lock(mutex);
    hashes = hashes_staged;
    hashes.record(meta.applied_index, meta.content_hash, meta.revision, meta.compacted);
  }
  uint64_t staged_content_hash(const Batch& batch) const;
  Result<Applied> run(Batch& batch, std::span<const LogEntry> entries);
  Status commit(Batch& batch);
  void publish(Batch& batch);
  Result<bool> compact(const mvcc::TimeIsUp& time_is_up);
  Result<bool> vacuum();

  Parts parts;
  mutable Mutex mutex;
  Alarms alarms GUARDED_BY(mutex);  // of the last commit; written by the apply thread only
  Members members GUARDED_BY(mutex);
  StateHashes hashes GUARDED_BY(mutex);
  StateHashes hashes_staged;  // of the batch that is being applied
  auth::Authority auth;
  uint64_t auth_hash;  // of the last commit
  once::Table clients;
  bool clients_stale = false;  // `clients` has changes of a batch that was rolled back
  uint64_t clients_hash = 0;   // of the last commit
  OnceStats once_stats GUARDED_BY(mutex);
  std::function<void(const store::TokenRow&)> on_token = [](const store::TokenRow&) {};
  int64_t token_ttl_ms = 0;

  // Physical compactions that are applied and wait for their rows to be gone; as many as clients wait for.
  struct Waiting {
    int64_t revision = 0;
    Outcome outcome;
  };
  std::list<Waiting> waiting;
  std::list<Waiting> waiting_staged;  // of the batch that is being applied
  bool vacuuming = false;

  Mutex slice_mutex;  // over a slice of compaction
  bool held GUARDED_BY(slice_mutex) = false;
};

Applier::Applier(Parts parts, once::Table clients)
    : state_(std::make_unique<State>(std::move(parts), std::move(clients))) {}
Applier::~Applier() = default;

Status Applier::bootstrap(const std::vector<Member>& members, uint64_t index, uint64_t term) {
  store::Meta meta = state_->parts.store.meta();
  if (!meta.membership.empty())
    return fail(Code::kFailedPrecondition, "cannot bootstrap: the store already has members");
  meta.applied_index = index;
  meta.applied_term = term;
  Members all;
  for (const Member& member : members) TRY(all.add(member));
  return set_members(std::move(all), std::move(meta));
}

Status Applier::leave_alone(uint64_t id, uint64_t recovery_term) {
  Members all;
  {
    MutexLock lock(state_->mutex);
    all = state_->members;
  }
  conclavepb::MembershipChange change;
  change.set_kind(conclavepb::MembershipChange::PROMOTE);
  change.set_id(id);
  if (Status promoted = all.change(change); !promoted && promoted.error().code == Code::kNotFound) return promoted;
  change.set_kind(conclavepb::MembershipChange::REMOVE);
  for (const Member& member : all.list()) {
    if (member.id == id) continue;
    change.set_id(member.id);
    TRY(all.change(change));
  }
  all.set_recovery_term(recovery_term);
  return set_members(std::move(all), state_->parts.store.meta());
}

Status Applier::set_members(Members all, store::Meta meta) {
  State& state = *state_;
  meta.membership = all.serialize();
  TRY_ASSIGN(auto txn, state.parts.store.begin());
  TRY(txn->trim_tokens(0, 0));  // a member that forces a new cluster may have missed revocations
  TRY(txn->set_meta(meta));
  TRY(txn->commit());
  state.record_hash(meta);
  MutexLock lock(state.mutex);
  state.members = std::move(all);
  return {};
}

Result<Applied> Applier::apply(std::span<const LogEntry> entries) {
  State& state = *state_;
  if (entries.empty()) return Applied{};
  const store::Meta& before = state.parts.store.meta();
  CHECK(entries.front().index == before.applied_index + 1, entries.front().index, before.applied_index);
  CHECK(entries.front().term >= before.applied_term, entries.front().term, before.applied_term);
  if (state.clients_stale) {
    TRY_ASSIGN(state.clients, once::Table::load(state.parts.store, state.clients.bytes_max()));
    state.clients_stale = false;
  }
  TRY_ASSIGN(auto txn, state.parts.store.begin());
  Batch batch{.txn = *txn,
              .writer = state.parts.mvcc.begin(*txn),
              .leases = state.parts.leases,
              .clients = state.clients,
              .meta = before,
              .alarms = {},
              .members = {},
              .events = {},
              .lease_changes = {},
              .revocations_refused = {}};
  {
    MutexLock lock(state.mutex);
    batch.alarms = state.alarms;
    batch.members = state.members;
    state.hashes_staged = state.hashes;
  }
  batch.auth = state.auth.state();
  auto applied = state.run(batch, entries);
  state.clients_stale = state.clients.has_unsaved_changes();  // until the batch is published
  Status committed;
  if (applied) committed = state.commit(batch);
  if (!applied || !committed) {
    state.parts.mvcc.rollback();
    state.parts.leases.undo();
    state.waiting_staged.clear();
    return ::fail(applied ? committed.error() : applied.error());
  }
  state.publish(batch);
  return applied;
}

Result<Applied> Applier::State::run(Batch& batch, std::span<const LogEntry> entries) {
  Applied applied;
  applied.outcomes.reserve(entries.size());
  for (const LogEntry& entry : entries) {
    CHECK(entry.index == batch.meta.applied_index + 1, entry.index, batch.meta.applied_index);
    CHECK(entry.term >= batch.meta.applied_term, entry.term, batch.meta.applied_term);
    TRY_ASSIGN(Executed executed, execute(batch, entry, parts.responses));
    parts.executed(executed.operation, executed.reply.response.has_value());
    batch.meta.applied_index = entry.index;
    batch.meta.applied_term = entry.term;
    if (entry.index % StateHashes::kSmallestStride == 0) {
      hashes_staged.record(entry.index, staged_content_hash(batch), batch.writer.revision(), batch.meta.compacted);
    }
    Outcome outcome{.index = entry.index,
                    .term = entry.term,
                    .request_id = executed.request_id,
                    .proposer = executed.proposer,
                    .response = std::move(executed.reply.response)};
    if (executed.reply.when_compacted >= 0) {
      waiting_staged.push_back({executed.reply.when_compacted, std::move(outcome)});
    } else {
      applied.outcomes.push_back(std::move(outcome));
    }
    ++applied.entries;
    if (batch.writer.staged_bytes() + batch.read_bytes + clients.unsaved_bytes() >= parts.batch_bytes_max) break;
  }
  applied.leases = std::move(batch.lease_changes);
  applied.revocations_refused = std::move(batch.revocations_refused);
  applied.attributes = batch.attributes;
  const auto changes_members = [](const LogEntry& entry) { return entry.type == EntryType::kMembership; };
  if (batch.attributes || std::ranges::any_of(entries.first(applied.entries), changes_members)) {
    batch.meta.membership = batch.members.serialize();
  }
  return applied;
}

// What commit() would store if the batch ended here.
uint64_t Applier::State::staged_content_hash(const Batch& batch) const {
  const uint64_t keys_and_clients = parts.mvcc.content_hash() + batch.clients.hash();
  if (batch.auth == auth.state()) return keys_and_clients + auth_hash;
  return keys_and_clients + mvcc::auth_hash_of(batch.auth->stored().SerializeAsString());
}

Status Applier::State::commit(Batch& batch) {
  batch.meta.revision = batch.writer.revision();
  const bool auth_changed = batch.auth != auth.state();
  if (auth_changed) batch.meta.auth = store::SharedBytes(batch.auth->stored().SerializeAsString());
  batch.meta.content_hash = parts.mvcc.content_hash() + clients.hash() +
                            (auth_changed ? mvcc::auth_hash_of(batch.meta.auth.view()) : auth_hash);
  batch.meta.alarms = batch.alarms.serialize();
  if (!batch.tokens.empty()) {
    TRY(batch.txn.append_tokens(batch.tokens));
    const int64_t expired_ms = std::max<int64_t>(batch.tokens.back().used_ms, 0) - token_ttl_ms;
    TRY(batch.txn.trim_tokens(expired_ms, auth::Sessions::kCapacity));
    TRY(batch.txn.set_token_ttl(token_ttl_ms, expired_ms + token_ttl_ms));
  }
  TRY(clients.save(batch.txn));
  TRY(batch.txn.set_meta(batch.meta));
  return batch.txn.commit();
}

void Applier::State::publish(Batch& batch) {
  const mvcc::Published before = parts.mvcc.published();
  parts.leases.commit();
  record_hash(batch.meta);
  publish_clients(batch.repeats);
  {
    MutexLock lock(mutex);
    alarms = std::move(batch.alarms);
    members = std::move(batch.members);
  }
  if (batch.auth != auth.state()) {
    auth_hash = mvcc::auth_hash_of(batch.meta.auth.view());
    auth.publish(batch.auth);
  }
  for (const store::TokenRow& token : batch.tokens) on_token(token);
  waiting.splice(waiting.end(), waiting_staged);
  parts.mvcc.publish({.revision = batch.meta.revision,
                      .compacted = batch.meta.compacted,
                      .applied_index = batch.meta.applied_index,
                      .applied_term = batch.meta.applied_term});
  if (batch.meta.revision != before.revision) parts.hub.publish(std::move(batch.events), batch.meta.revision);
  if (batch.meta.compacted != before.compacted) parts.hub.compacted(batch.meta.compacted);
}

void Applier::replace_store(store::Store& store, lease::Table& leases, once::Table clients,
                            const std::function<void()>& switch_mvcc) {
  State& state = *state_;
  Parts& parts = state.parts;
  const store::Meta& meta = store.meta();
  CHECK(meta.applied_index > parts.store.meta().applied_index, meta.applied_index);
  Parts rebound{store,
                parts.mvcc,
                parts.leases,
                parts.hub,
                std::move(parts.responses),
                parts.batch_bytes_max,
                std::move(parts.executed)};
  std::destroy_at(&parts);
  std::construct_at(&parts, std::move(rebound));  // a reference cannot be assigned
  parts.leases.take(leases);
  state.clients = std::move(clients);
  state.publish_clients(0);
  state.hashes_staged = {};
  state.record_hash(meta);
  {
    MutexLock lock(state.mutex);
    state.alarms = trusted(Alarms::parse(meta.alarms));
    state.members = trusted(Members::parse(meta.membership));
  }
  state.auth_hash = mvcc::auth_hash_of(meta.auth.view());
  state.auth.publish(trusted(auth::State::parse(meta.auth.view())));
  switch_mvcc();
  parts.hub.publish({}, meta.revision);  // watchers read the skipped revisions from history
  parts.hub.compacted(meta.compacted);
}

store::Store& Applier::store() const { return state_->parts.store; }

void Applier::on_token(std::chrono::milliseconds ttl, std::function<void(const store::TokenRow&)> notify) {
  state_->token_ttl_ms = ttl.count();
  state_->on_token = std::move(notify);
}

auth::Authority& Applier::auth() const { return state_->auth; }

Result<Applier::Slice> Applier::step(const mvcc::TimeIsUp& time_is_up) {
  State& state = *state_;
  Slice slice;
  const int64_t finished_before = state.parts.store.meta().compaction_finished;
  TRY_ASSIGN(const bool compacting, state.compact(time_is_up));
  slice.compaction_finished = state.parts.store.meta().compaction_finished != finished_before;
  slice.compacted_rows = compacting || slice.compaction_finished;
  if (compacting) {
    slice.more = true;
    return slice;
  }
  const int64_t finished = state.parts.store.meta().compaction_finished;
  auto is_over = [finished](const State::Waiting& waiting) { return waiting.revision <= finished; };
  for (State::Waiting& waiting : state.waiting) {
    if (is_over(waiting)) slice.outcomes.push_back(std::move(waiting.outcome));
  }
  std::erase_if(state.waiting, is_over);
  if (!slice.outcomes.empty()) {
    slice.more = true;  // a failing vacuum must not keep these answers back
    return slice;
  }
  TRY_ASSIGN(slice.more, state.vacuum());
  if (slice.more) return slice;
  TRY_ASSIGN(slice.more, state.parts.mvcc.repair_hashes(time_is_up));
  return slice;
}

void Applier::hold_compaction(bool held) {
  MutexLock lock(state_->slice_mutex);
  state_->held = held;
}

// True: there is more to do.
Result<bool> Applier::State::compact(const mvcc::TimeIsUp& time_is_up) {
  store::Meta meta = parts.store.meta();
  if (meta.compaction_finished >= meta.compacted) return false;
  MutexLock lock(slice_mutex);
  if (held) return false;
  TRY_ASSIGN(auto txn, parts.store.begin());
  auto slice = [&]() -> Result<bool> {
    TRY_ASSIGN(const bool done, parts.mvcc.compact_step(*txn, kCompactRowsPerSlice, time_is_up));
    if (done) meta.compaction_finished = meta.compacted;
    meta.content_hash = parts.mvcc.content_hash() + clients_hash + auth_hash;
    TRY(txn->set_meta(meta));
    TRY(txn->commit());
    return !done;
  };
  auto more = slice();
  if (!more) parts.mvcc.rollback();
  return more;
}

Result<bool> Applier::State::vacuum() {
  const store::Stats stats = parts.store.stats();
  const int64_t free = stats.size_bytes - stats.size_in_use_bytes;
  const int64_t wanted = std::max(kVacuumBytesMin, stats.size_bytes / 4);
  vacuuming = free > (vacuuming ? wanted / 2 : wanted);
  if (vacuuming) TRY(parts.store.vacuum(kVacuumPagesPerSlice));
  return vacuuming;
}

std::vector<uint64_t> Applier::removed_members() const {
  MutexLock lock(state_->mutex);
  return state_->members.removed();
}

std::vector<Member> Applier::members() const {
  MutexLock lock(state_->mutex);
  return state_->members.list();
}

std::vector<etcdserverpb::AlarmMember> Applier::alarms() const {
  MutexLock lock(state_->mutex);
  return state_->alarms.list();
}

std::vector<etcdserverpb::AlarmMember> Applier::automatic_alarms() const {
  MutexLock lock(state_->mutex);
  return state_->alarms.automatic();
}

Applier::OnceStats Applier::once_stats() const {
  MutexLock lock(state_->mutex);
  return state_->once_stats;
}

uint64_t Applier::recovery_term() const {
  MutexLock lock(state_->mutex);
  return state_->members.recovery_term();
}

StateHashes Applier::state_hashes() const {
  MutexLock lock(state_->mutex);
  return state_->hashes;
}

}  // namespace apply
