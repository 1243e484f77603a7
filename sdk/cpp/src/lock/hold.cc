#include "lock/hold.h"

#include <algorithm>
#include <atomic>
#include <utility>

#include "codec/codec.h"
#include "lock/contenders.h"
#include "lock/key_audit.h"
#include "lock/removal.h"
#include "runtime/random.h"

namespace conclave::inline v1::internal {

LockName::LockName(std::string given, LeaseId lease)
    : name(std::move(given)), range(name + "/"), key(range + hex(static_cast<std::uint64_t>(number(lease)))) {}

LockName::LockName(std::string given, const std::string& below, const std::string& kind, LeaseId lease)
    : name(std::move(given)), range(name + below) {
  static std::atomic<std::uint64_t> last{0};
  const std::string tail = kind + hex(static_cast<std::uint64_t>(number(lease))) + "-" + std::to_string(++last);
  key = name + tail;
  parts = static_cast<int>(std::count(key.begin() + static_cast<std::ptrdiff_t>(range.size()), key.end(), '/')) + 1;
}

Status check_not_below(const LockName& name, const std::string& key) {
  const auto slashes = std::count(key.begin() + static_cast<std::ptrdiff_t>(name.range.size()), key.end(), '/');
  if (slashes + 1 == name.parts) return {};
  return fail(
      Code::kFailedPrecondition,
      key + " belongs to " + (slashes >= name.parts ? "a name nested under " : "another kind of lock on ") + name.name);
}

namespace {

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
  }
  return "";
}

}  // namespace

Hold::Hold(std::shared_ptr<SessionCore> session, LockName name, LocalQueue::Ticket ticket, HoldKind kind,
           std::string value)
    : session_(std::move(session)), name_(std::move(name)), ticket_(ticket), kind_(kind), value_(std::move(value)) {}

Hold::~Hold() {
  const bool may_appear = creating_ || unanswered_;
  if (began_at_) KeyAudit::of(*session_).release(name_.key, may_appear);
  if (!removed_ && (revision_ != 0 || may_appear)) {
    remove_in_background(session_, name_, ticket_, marker(), revision_);
  } else {
    session_->queue().leave(name_.name, ticket_);
  }
}

Status Hold::lost_error() const { return fail(session_->loss()); }

Status Hold::aborted(const char* what) const { return fail(Code::kAborted, std::string(name_of(kind_)) + what); }

// A later Hold of the session may use the same key name. Each transaction therefore compares the key's create revision,
// or creates the key only if it is missing.
Result<Request> Hold::request(const Txn& txn, TimePoint deadline) {
  auto body = encode_txn(txn, session_->core().keys());
  if (!body) return fail(std::move(body.error()));
  if (!began_at_) {
    // In this order, the audit either finds the key in use, or has read it at a revision that is not adopted.
    KeyAudit::of(*session_).add(name_.key, vanished_, names_owner(kind_));
    began_at_ = session_->core().history().known().revision;
    session_->core().history().readable(name_.key, false);
  }
  creating_ = revision_ == 0;
  return Request{.path = path::kTxn,
                 .body = body->dump(),
                 .effect = Effect::kIdempotent,
                 .deadline = deadline,
                 .attempt_max = session_->core().call_timeout(),
                 .budgeted = false};
}

Result<TxnResult> Hold::response(Result<Reply> reply) {
  Core& core = session_->core();
  session_->on_reset(core.history().last_reset());  // this very response may have revealed a restore
  if (!reply && reply.error().code == Code::kNotFound) session_->lose("server error: " + reply.error().message, false);
  const bool uncertain = reply ? reply->uncertain : reply.error().outcome == Outcome::kMayHaveHappened;
  auto result = reply ? decode_txn(reply->json, core.keys()) : fail(std::move(reply.error()));
  if (std::exchange(creating_, false) && (uncertain || (reply && !result))) unanswered_ = true;
  return result;
}

Result<TxnResult> Hold::run(const Txn& txn, TimePoint deadline, const std::stop_token& stop) {
  auto prepared = request(txn, deadline);
  if (!prepared) return fail(std::move(prepared.error()));
  auto result = response(session_->core().call(std::move(*prepared), stop));
  if (session_->lost().stop_requested() || (!session_->held() && !result)) return fail(lost_error().error());
  return result;
}

// A lock's value has the time of its request. A campaign may repeat the value of an earlier one, and then cannot tell
// its own unanswered attempt from a late one of that campaign. Both create the same key with a token that is unused.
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
  existed_at(result.revision);
  KeyAudit::of(*session_).created(name_.key, revision_);
  session_->core().history().readable(name_.key, true);
  return {};
}

Status Hold::removed_by_others() {
  removed_ = true;
  session_->check_now();  // most likely its lease is gone
  return fail(Code::kAborted, name_.key + " was removed while it waited in the queue");
}

std::string Hold::marker() const {
  return witness_ || kind_ == HoldKind::kWriteLock || kind_ == HoldKind::kReadLock ? marker_key(name_.key) : name_.key;
}

Status Hold::remove(const CallOptions& call, const std::vector<Op>& also) {
  if (removed_) return aborted("was released");
  if (!session_->held()) return lost_error();
  Core& core = session_->core();
  Txn txn = key_removal(name_.key, marker(), revision_);
  for (const Op& op : also) txn.then(op);
  auto reply = core.call(path::kTxn, encode_txn(txn, core.keys()), Effect::kIdempotent, call);
  if (!reply) return fail(std::move(reply.error()));
  removed_ = true;
  // After an attempt without answer, "gone" is most likely our own doing.
  if (reply->json["succeeded"].boolean() || reply->uncertain) return {};
  return aborted("was already lost: its key is gone");
}

}  // namespace conclave::inline v1::internal
