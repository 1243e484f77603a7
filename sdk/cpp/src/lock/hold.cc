#include "lock/hold.h"

#include <algorithm>
#include <utility>

#include "client/calls/kv_tasks.h"
#include "client/calls/waits.h"
#include "codec/codec.h"
#include "lock/contenders.h"
#include "lock/key_audit.h"
#include "lock/removal.h"
#include "runtime/invariant.h"
#include "runtime/random.h"

namespace conclave::inline v1::internal {

LockName::LockName(std::string given, LeaseId lease)
    : name(std::move(given)), range(name + "/"), key(range + hex(static_cast<std::uint64_t>(number(lease)))) {}

LockName::LockName(std::string given, const std::string& below, const std::string& kind, SessionCore& session)
    : name(std::move(given)), range(name + below) {
  const std::string tail = kind + lease_name(session.lease()) + "-" + std::to_string(session.next_key_number());
  key = name + tail;
  parts = static_cast<int>(std::count(key.begin() + static_cast<std::ptrdiff_t>(range.size()), key.end(), '/')) + 1;
}

Status check_not_below(const LockName& name, const std::string& key) {
  const std::string_view rest = std::string_view(key).substr(name.range.size());
  const auto slashes = std::ranges::count(rest, '/');
  if (slashes + 1 == name.parts && (slashes == 0 || rest.starts_with("read/") || rest.starts_with("write/"))) return {};
  return fail(Code::kFailedPrecondition, key + " belongs to " +
                                             (slashes > 0 && !rest.starts_with("read/") && !rest.starts_with("write/")
                                                  ? "a name nested under "
                                                  : "another kind of lock on ") +
                                             name.name);
}

const char* name_of(HoldKind kind) {
  switch (kind) {
    case HoldKind::kLock:
    case HoldKind::kWriteLock:
    case HoldKind::kReadLock:
      return "the lock ";
    case HoldKind::kLeadership:
      return "the leadership ";
    case HoldKind::kPermit:
      return "the permit ";
    case HoldKind::kPresence:
      return "the place in the barrier ";
    case HoldKind::kClaim:
      return "the claim ";
  }
  return "";
}

std::string_view metric_kind(HoldKind kind) {
  switch (kind) {
    case HoldKind::kLock:
      return "mutex";
    case HoldKind::kWriteLock:
      return "write";
    case HoldKind::kReadLock:
      return "read";
    case HoldKind::kLeadership:
      return "leadership";
    case HoldKind::kPermit:
      return "permit";
    case HoldKind::kClaim:
      return "claim";
    case HoldKind::kPresence:
      break;
  }
  return "barrier";
}

KeyValue key_in(const TxnResult& result, std::size_t index) {
  const RangeResult* range = index < result.results.size() ? result.results[index].range() : nullptr;
  return range == nullptr || range->kvs.empty() ? KeyValue{} : range->kvs.front();
}

std::vector<LockKey> keys_of(const Holds& holds) {
  std::vector<LockKey> keys;
  keys.reserve(holds.size());
  for (const auto& hold : holds) keys.push_back(hold->lock_key());
  return keys;
}

Hold::Hold(std::shared_ptr<SessionCore> session, LockName name, Turn turn, HoldKind kind, int limit, std::string value)
    : session_(std::move(session)),
      name_(std::move(name)),
      turn_(std::move(turn)),
      kind_(kind),
      limit_(limit),
      value_(std::move(value)) {}

Hold::~Hold() {
  const auto removing = !removed_ && may_be_created() ? KeyAudit::of(*session_).removing(name_.key) : nullptr;
  if (began_at_) KeyAudit::of(*session_).release(name_.key, unanswered_);
  if (!removed_ && may_be_created()) remove_in_background(session_, lock_key(), std::move(turn_), removing);
}

Status Hold::aborted(const char* what) const { return fail(Code::kAborted, std::string(name_of(kind_)) + what); }

// A later Hold of the session may use the same key name. Each transaction therefore compares the key's create revision,
// or creates the key only if it is missing.
Task<Result<TxnResult>> Hold::run(const Txn& txn, Limit limit) {
  if (!session_->held()) co_return fail(session_->loss_error());  // lost() stops `limit` only a little later
  Core& core = session_->core();
  if (!began_at_) {
    // In this order, the audit either finds the key in use, or has read it at a revision that is not adopted.
    KeyAudit::of(*session_).add(name_.key, vanished_, names_owner(kind_));
    began_at_ = core.history().known().revision;
    core.history().readable(name_.key, false);
  }
  auto reply = co_await send_request(core, txn_request(core.keys(), txn, Effect::kIdempotent), Purpose::kRecipe, limit);
  session_->on_reset(core.history().last_reset());  // this very response may have revealed a restore
  if (!reply && reply.error().code == Code::kNotFound) session_->lose("server error: " + reply.error().message, false);
  const bool uncertain = reply ? reply->uncertain : reply.error().outcome == Outcome::kMayHaveHappened;
  auto result = reply ? take_txn(*reply, core.keys()) : fail(std::move(reply.error()));
  if (revision_ == 0 && (uncertain || (reply && !result))) unanswered_ = true;
  if (session_->lost().stop_requested() || (!session_->held() && !result)) co_return fail(session_->loss_error());
  co_return std::move(result);
}

// A lock's value has the millisecond of its request. A call that repeats the value of an earlier one cannot tell its
// own unanswered attempt from a late one of that call. Both create the same key with a token that is unused.
bool Hold::owns(const KeyValue& found) const {
  return unanswered_ && found.value == value_ && found.version == 1 &&
         number(found.create_revision) > began_at_.value_or(0);
}

// The key's create revision is its place: of this transaction, or of an earlier attempt whose answer did not arrive.
Status Hold::created(const TxnResult& result) {
  const auto* existing = result.results.empty() ? nullptr : result.results.front().range();
  if (result.succeeded) {
    revision_ = number(result.revision);
  } else if (existing != nullptr && !existing->kvs.empty()) {
    revision_ = number(existing->kvs.front().create_revision);
  }
  if (revision_ == 0) return fail(Code::kInternal, "the server's response has no key");
  CONCLAVE_INVARIANT(revision_ <= number(result.revision));
  existed_at(result.revision);
  KeyAudit::of(*session_).created(name_.key, revision_);
  session_->core().history().readable(name_.key, true);
  return {};
}

Task<Result<bool>> Hold::remove_if(const Txn& txn, Limit limit) {
  CONCLAVE_INVARIANT(revision_ != 0 && !removed_);
  KeyAudit& audit = KeyAudit::of(*session_);
  audit.created(name_.key, 0);  // it could take this deletion for another client's
  auto result = co_await run(txn, limit);
  if (!result) co_return fail(std::move(result.error()));
  removed_ = result->succeeded;
  if (!removed_) audit.created(name_.key, revision_);
  co_return removed_;
}

bool Hold::proves_with_marker() const {
  return waited() && (kind_ == HoldKind::kReadLock || kind_ == HoldKind::kPermit || skipped_marker_);
}

Status Hold::removed_by_others() {
  removed_ = true;
  session_->check_now();  // most likely its lease is gone
  return fail(Code::kAborted, name_.key + " was removed while it waited in the queue");
}

LockKey Hold::lock_key() const {
  const bool separate_marker =
      witness_ || kind_ == HoldKind::kWriteLock || kind_ == HoldKind::kReadLock || proves_with_marker();
  return {.name = name_.name,
          .key = name_.key,
          .marker = separate_marker ? marker_key(name_.key) : name_.key,
          .created = revision_};
}

Task<Status> Hold::remove(const Holds& holds, const std::vector<Op>& also, Limit limit) {
  Hold& first = *holds.front();
  if (first.removed_) co_return first.aborted("was released");
  if (!first.session_->held()) co_return fail(first.session_->loss_error());
  Txn txn = key_removal(first.lock_key());
  for (const Op& op : also) txn.then(op);
  if (holds.size() > 1) {
    txn = Txn().then(op::txn(txn));
    for (std::size_t i = 1; i < holds.size(); ++i) txn.then(op::txn(key_removal(holds[i]->lock_key())));
  }
  auto sent = co_await commit_txn(first.session_->core(), txn, Effect::kIdempotent, limit, Purpose::kApplication);
  if (!sent) co_return fail(std::move(sent.error()));
  for (const auto& hold : holds) hold->removed_ = true;
  const auto deleted = [](const OpResult& one) { return one.txn() == nullptr || one.txn()->succeeded; };
  const bool existed = holds.size() > 1 ? std::ranges::all_of(sent->result.results, deleted) : sent->result.succeeded;
  // After an attempt without a response, a missing key is most likely that attempt's doing.
  if (existed || sent->uncertain) co_return Status();
  co_return first.aborted("was already lost: its key is gone");
}

}  // namespace conclave::inline v1::internal
