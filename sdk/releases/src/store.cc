#include "store.h"

#include <algorithm>
#include <utility>

#include "client/core.h"
#include "codec/codec.h"
#include "document/text.h"
#include "key_prefixes.h"
#include "runtime/retry.h"

namespace conclave::inline v1::internal::releases {
namespace {

constexpr std::int64_t kLiveKeysReadMax = 1000;
constexpr int kRequestTimeoutsPerCall = 3;  // leaves time to resolve a commit whose response timed out
constexpr std::chrono::milliseconds kCommitPauseMax{250};

template <class Record>
Result<Record> decode_stored(const KeyValue& kv, Result<Record> (*decode)(std::string_view)) {
  auto record = decode(kv.value);
  if (!record) record.error().message.insert(0, config::printable(kv.key, 2 * kPrefixBytesMax) + ": ");
  return record;
}

// Requires a response with `count` ranges.
Result<TxnResult> with_ranges(Result<TxnResult> result, std::size_t count) {
  if (!result) return result;
  const auto is_range = [](const OpResult& one) { return one.range() != nullptr; };
  if (result->results.size() == count && std::ranges::all_of(result->results, is_range)) return result;
  return fail(Code::kInternal, "the response to a transaction does not match its operations");
}

}  // namespace

Result<TxnResult> read_ranges(const Store& store, const KeySpace& space, const Txn& txn) {
  auto reply = Access::core(store.client()).call(txn_request(space, txn, Effect::kNone), store.call());
  if (!reply) return fail(reply.error());
  return with_ranges(take_txn(*reply, space), txn.then_ops().size());
}

Store::Store(const Client& client, std::string prefix, const CallOptions& call)
    : client_(client),
      prefix_(std::move(prefix)),
      keys_(prefix_),
      request_timeout_(std::min<std::chrono::milliseconds>(
          std::max(Access::core(client).call_timeout(),
                   call.timeout.value_or(std::chrono::milliseconds(0)) / kRequestTimeoutsPerCall),
          kTimeoutMax)),
      deadline_(deadline_of(call, kRequestTimeoutsPerCall * request_timeout_)),
      stop_(call.stop) {}

CallOptions Store::call() const { return rest_of(std::min(deadline_, after(request_timeout_)), stop_); }

tl::unexpected<Error> Store::refuse(Code code, const std::string& message) const {
  return fail(code, config::printable(prefix_, kPrefixBytesMax) + ": " + message);
}

Result<StoredState> Store::state_from(const RangeResult& found) const {
  if (found.kvs.empty()) return StoredState{};
  auto state = decode_stored(found.kvs.front(), decode_state);
  if (!state) return fail(state.error());
  return StoredState{std::move(*state), found.kvs.front().mod_revision};
}

Result<StoredState> Store::state() const {
  const auto found = client_.range({.key = keys_.state(), .call = call()});
  if (!found) return fail(found.error());
  return state_from(*found);
}

std::vector<KeyValue> Store::reports_from(std::vector<KeyValue> kvs) const {
  const std::size_t length = keys_.instances().size();
  for (KeyValue& kv : kvs) kv.key.erase(0, length);
  return kvs;
}

Result<std::vector<KeyValue>> Store::reports(Revision revision) const {
  auto found = client_.range({.key = keys_.instances(), .prefix = true, .revision = revision, .call = call()});
  if (!found) return fail(found.error());
  return reports_from(std::move(found->kvs));
}

Result<Snapshot> Store::snapshot(bool with_reports) const {
  Txn txn;
  txn.then(op::get(keys_.state()), op::get(keys_.schema()),
           op::range({.key = prefix_, .prefix = true, .limit = kLiveKeysReadMax}));
  if (with_reports) txn.then(op::range({.key = keys_.instances(), .prefix = true}));
  const auto read = read_ranges(*this, Access::core(client_).keys(), txn);
  if (!read) return fail(read.error());
  auto state = state_from(*read->results[0].range());
  if (!state) return fail(state.error());
  Snapshot snapshot{.revision = read->revision, .state = std::move(*state)};
  for (const KeyValue& kv : read->results[1].range()->kvs) {
    auto schema = decode_stored(kv, decode_schema);
    if (!schema) return fail(schema.error());
    snapshot.schema = std::move(*schema);
    snapshot.schema_modified = kv.mod_revision;
  }
  const RangeResult& live = *read->results[2].range();
  if (live.more) {
    return refuse(Code::kFailedPrecondition, "the prefix has " + std::to_string(live.count) +
                                                 " keys, but a release has at most " + std::to_string(kReleaseKeysMax));
  }
  for (const KeyValue& kv : live.kvs) {
    std::string name = kv.key.substr(prefix_.size());
    if (kv.lease != LeaseId{}) snapshot.leased.insert(name);
    snapshot.revisions[name] = {.created = kv.create_revision, .modified = kv.mod_revision};
    snapshot.values.emplace(std::move(name), kv.value);
    snapshot.values_modified = std::max(snapshot.values_modified, kv.mod_revision);
  }
  snapshot.digest = digest_of(snapshot.values);
  if (with_reports) snapshot.reports = reports_from(read->results[3].range()->kvs);
  return snapshot;
}

Result<std::vector<Release>> Store::history() const {
  Txn txn;
  txn.then(op::get(keys_.state()), op::range({.key = keys_.releases(), .prefix = true}));
  const auto read = read_ranges(*this, Access::core(client_).keys(), txn);
  if (!read) return fail(read.error());
  const auto state = state_from(*read->results[0].range());
  if (!state) return fail(state.error());
  std::vector<Release> releases;
  for (const KeyValue& kv : read->results[1].range()->kvs) {
    const auto record = decode_stored(kv, decode_release);
    if (!record) return fail(record.error());
    releases.push_back(release_from(*record, *state));
  }
  std::ranges::reverse(releases);
  return releases;
}

Result<ReleaseRecord> Store::record(std::int64_t number) const {
  const auto found = client_.range({.key = keys_.release(number), .call = call()});
  if (!found) return fail(found.error());
  if (found->kvs.empty())
    return refuse(Code::kNotFound, release_name(number) + " does not exist or is no longer retained");
  return decode_stored(found->kvs.front(), decode_release);
}

Result<Values> Store::content(std::int64_t number, const std::string& digest) const {
  const auto found = client_.range({.key = keys_.content(number), .call = call()});
  if (!found) return fail(found.error());
  if (found->kvs.empty()) return refuse(Code::kNotFound, "the content of " + release_name(number) + " is not stored");
  auto values = decode_stored(found->kvs.front(), decode_content);
  if (values && digest_of(*values) != digest)
    return refuse(Code::kDataLoss, "the content of " + release_name(number) + " does not match its digest");
  return values;
}

Result<std::map<Revision, ReleaseRecord>> Store::records_by_revision() const {
  const auto found = client_.range({.key = keys_.releases(), .prefix = true, .call = call()});
  if (!found) return fail(found.error());
  std::map<Revision, ReleaseRecord> records;
  for (const KeyValue& kv : found->kvs) {
    // A malformed record must not prevent a rollback to another one.
    if (auto record = decode_release(kv.value)) records.insert_or_assign(kv.create_revision, std::move(*record));
  }
  return records;
}

Status Store::check_sole_history() const {
  Status checked = sole_history_ ? Status{} : check_other_key_prefixes(*this);
  sole_history_ = checked.has_value();
  return checked;
}

Result<Revision> Store::commit(Step step) const {
  if (auto sole = step.aborts ? Status{} : check_sole_history(); !sole) return fail(sole.error());
  step.txn.otherwise(op::get(keys_.state()), op::get(step.witness));
  const auto unconfirmed = [](Error error) {
    error.outcome = Outcome::kMayHaveHappened;
    return fail(std::move(error));
  };
  Backoff backoff(kCommitPauseMax);
  bool response_lost = false;
  auto result = client_.commit(step.txn, call());
  while (!result) {
    const Error& error = result.error();
    response_lost = response_lost || error.outcome == Outcome::kMayHaveHappened;
    const bool transient = error.outcome == Outcome::kMayHaveHappened || error.code == Code::kUnavailable ||
                           (response_lost && error.code == Code::kDeadlineExceeded);
    if (transient) pause_until(std::min(deadline_, after(backoff.next())), stop_);
    if (!transient || stop_.stop_requested() || BootClock::now() >= deadline_)
      return response_lost ? unconfirmed(error) : fail(error);
    result = client_.commit(step.txn, call());
  }
  if (result->succeeded) return result->revision;
  if (response_lost) {
    const auto read = with_ranges(std::move(result), 2);
    if (!read) return unconfirmed(read.error());
    const auto state = state_from(*read->results[0].range());
    if (!state) return unconfirmed(state.error());
    const std::vector<KeyValue>& witness = read->results[1].range()->kvs;
    const Verdict verdict = step.judge(*state, witness.empty() ? std::nullopt : std::optional(witness.front()));
    if (verdict == Verdict::kWritten) return state->modified;
    if (verdict == Verdict::kUnknown)
      return unconfirmed(refuse(Code::kUnknown, "a response was lost, and later changes hide the result").value());
  }
  return refuse(Code::kAborted, "another client changed the configuration at the same time; nothing was written");
}

Release release_from(const ReleaseRecord& record, const StateRecord& state) {
  Release release{.number = record.number,
                  .author = record.author,
                  .time_ms = record.time_ms,
                  .message = record.message,
                  .state = record.aborted ? ReleaseState::kAborted : ReleaseState::kSuperseded,
                  .has_overwritten = !record.overwritten.empty()};
  if (record.rollback_of != 0) release.rollback_of = record.rollback_of;
  if (record.number == state.live) release.state = ReleaseState::kLive;
  if (state.canary && record.number == state.canary->number) release.state = ReleaseState::kCanary;
  if (release.state == ReleaseState::kAborted) release.note = record.aborted.value_or("");
  return release;
}

std::optional<ReleaseSchema> schema_of(const Snapshot& snapshot) {
  const auto& stored = snapshot.schema;
  if (!stored) return std::nullopt;
  return ReleaseSchema{
      .document = stored->document, .text = stored->text, .coerce = !stored->typed, .inherits = stored->inherits};
}

}  // namespace conclave::inline v1::internal::releases
