#include "lock/key_audit.h"

#include <algorithm>
#include <utility>

#include "client/login.h"
#include "codec/codec.h"
#include "lock/contenders.h"
#include "runtime/weak_call.h"

namespace conclave::inline v1::internal {

namespace {
constexpr std::chrono::milliseconds kAuditPauseMin{100};
constexpr std::chrono::milliseconds kAuditPauseMax{5000};
constexpr std::chrono::milliseconds kAuditPausePerKey{5};  // limits the load from a session with many keys
constexpr std::chrono::milliseconds kAuditRetryPauseMax{500};
constexpr std::size_t kAuditStemsMax = 1024;
constexpr std::size_t kAuditExpectedMax = 64;
}  // namespace

KeyAudit& KeyAudit::of(SessionCore& session) {
  KeyAuditSlot& slot = session.key_audit();
  std::call_once(slot.created, [&] {
    slot.audit = std::make_shared<KeyAudit>(session);
    session.core().loop().post(weak_call(&session, [](SessionCore& owner) { of(owner).schedule(owner); }));
  });
  return *slot.audit;
}

KeyAudit::KeyAudit(SessionCore& session)
    : session_(session.weak_from_this()), lease_suffix_("/" + lease_name(session.lease())) {}

void KeyAudit::add(const std::string& key, std::stop_source vanished, bool names_owner) {
  const MutexGuard lock(mutex_);
  in_use_.insert_or_assign(key, Entry{.vanished = std::move(vanished)});
  if (names_owner) return;
  std::erase(stems_, stem(key));
  stems_.push_back(stem(key));
  if (stems_.size() > kAuditStemsMax) stems_.pop_front();
}

void KeyAudit::created(const std::string& key, std::int64_t revision) {
  const MutexGuard lock(mutex_);
  if (const auto found = in_use_.find(key); found != in_use_.end()) found->second.revision = revision;
}

void KeyAudit::release(const std::string& key, bool may_appear) {
  {
    const MutexGuard lock(mutex_);
    in_use_.erase(key);
    if (!may_appear) return;
    expected_.push_back(key);
    if (expected_.size() > kAuditExpectedMax) expected_.pop_front();
  }
  if (const auto session = session_.lock())
    session->core().loop().post(weak_call(session.get(), [this](SessionCore& owner) { hurry(owner); }));
}

std::shared_ptr<void> KeyAudit::removing(const std::string& key) {
  const MutexGuard lock(mutex_);
  return {nullptr, [this, weak = session_, entry = removing_.insert(key)](std::nullptr_t) {
            const auto owner = weak.lock();  // keeps this object alive
            if (!owner) return;
            const MutexGuard erasing(mutex_);
            removing_.erase(entry);
          }};
}

bool KeyAudit::is_being_removed(const std::string& key) {
  const MutexGuard lock(mutex_);
  return removing_.contains(key);
}

// A round that is due after the shortest pause is not postponed.
void KeyAudit::hurry(SessionCore& session) {
  const bool due_soon = std::exchange(pause_, kAuditPauseMin) <= 2 * kAuditPauseMin;
  if (!due_soon && timer_ != 0 && session.core().loop().cancel(timer_)) schedule(session);
}

void KeyAudit::schedule(SessionCore& session) {
  const auto pause = std::min({pause_, std::chrono::milliseconds(session.ttl()) / 3, kAuditPauseMax});
  pause_ = 2 * pause;
  timer_ = session.core().loop().at(after(pause + extra_pause_), [this, weak = session_] {
    const auto owner = weak.lock();  // keeps this object alive
    if (!owner) return;
    timer_ = 0;
    send(*owner, json_request(method::kLeaseTimeToLive, lease_body(owner->lease()).set("keys", true), Effect::kNone),
         std::bind_front(&KeyAudit::on_list, this));
  });
}

// Runs `handler` on the timer thread. The audit ends with the session.
void KeyAudit::send(SessionCore& session, Result<Request> request, Handler handler) {
  Core& core = session.core();
  if (!session.held() || core.closed()) return;
  CallPolicy policy(Purpose::kRecipe, after(core.call_timeout()));
  policy.pause_max = kAuditRetryPauseMax;
  core.start(std::move(request), policy,
             [&core, weak = session_, handler = std::move(handler)](Result<Reply> reply) {  // the call holds `core`
               core.loop().post([weak, handler, reply = std::move(reply)]() mutable {
                 if (const auto owner = weak.lock()) handler(*owner, reply);
               });
             });
}

void KeyAudit::on_list(SessionCore& session, const Result<Reply>& reply) {
  std::size_t listed = 0;
  const bool refused = !reply && reply.error().outcome == Outcome::kNeverWorks && !Login::caused(reply.error());
  if (reply) {
    const std::string prefix = session.core().keys().key("");
    for (const Json& encoded : reply->json["keys"].items()) {
      ++listed;
      const auto key = base64_decode(encoded.text());
      if (key && key->starts_with(prefix) && !stem(*key).empty()) unchecked_.insert(key->substr(prefix.size()));
    }
  } else if (refused && !std::exchange(refusal_logged_, true)) {
    session.core().log(LogLevel::kWarning,
                       "session " + lease_name(session.lease()) +
                           ": cannot list its keys for the periodic check of its locks: " + to_string(reply.error()));
  }
  {
    const MutexGuard lock(mutex_);
    for (const auto& entry : in_use_) unchecked_.insert(entry.first);
    if (refused) unchecked_.insert(expected_.begin(), expected_.end());
  }
  extra_pause_ = kAuditPausePerKey * static_cast<std::int64_t>(std::max(listed, unchecked_.size()));
  check_next(session);
}

// A key whose request fails is checked again in the next round.
void KeyAudit::check_next(SessionCore& session) {
  if (unchecked_.empty()) return schedule(session);
  const std::string key = std::move(unchecked_.extract(unchecked_.begin()).value());
  send(session, range_request(session.core().keys(), {.key = key}),
       [this, key, expected = revision_of(key)](SessionCore& owner, Result<Reply>& reply) {
         if (!reply) return check_next(owner);
         const auto kvs = take_range(*reply, owner.core().keys()).kvs;
         if (expected != 0 && (kvs.empty() || number(kvs.front().create_revision) != expected))
           report_vanished(key, expected);
         if (kvs.empty() || kvs.front().lease != owner.lease() || !was_released(kvs.front())) return check_next(owner);
         remove(owner, kvs.front());
       });
}

// A Hold that starts now cannot adopt this key, because the client has seen its revision.
void KeyAudit::remove(SessionCore& session, const KeyValue& kv) {
  Txn txn;
  txn.when(compare::create_revision(kv.key) == number(kv.create_revision))
      .then(op::del(kv.key), op::del(marker_key(kv.key)));
  send(session, txn_request(session.core().keys(), txn, Effect::kIdempotent),
       [this, key = kv.key, stray = !is_being_removed(kv.key)](SessionCore& owner, const Result<Reply>& reply) {
         const TxnResult* result = reply ? reply->result.txn() : nullptr;
         if (stray && result != nullptr && result->succeeded)
           owner.core().log(LogLevel::kWarning, key + ": deleted the key, which existed after its release");
         check_next(owner);
       });
}

std::string KeyAudit::stem(const std::string& key) const {
  const std::size_t at = key.rfind(lease_suffix_);
  if (at == std::string::npos) return {};
  const std::size_t end = at + lease_suffix_.size();
  const bool matches =
      end == key.size() || (key[end] == '-' && key.find_first_not_of("0123456789", end + 1) == std::string::npos);
  return matches ? key.substr(0, end) : std::string();
}

std::int64_t KeyAudit::revision_of(const std::string& key) {
  const MutexGuard lock(mutex_);
  const auto found = in_use_.find(key);
  return found == in_use_.end() ? 0 : found->second.revision;
}

void KeyAudit::report_vanished(const std::string& key, std::int64_t revision) {
  std::stop_source vanished(std::nostopstate);
  {
    const MutexGuard lock(mutex_);
    const auto found = in_use_.find(key);
    if (found == in_use_.end() || found->second.revision != revision) return;  // released during the read
    vanished = found->second.vanished;
    in_use_.erase(found);
  }
  vanished.request_stop();
}

// An application may also name its own keys after the lease, so that alone proves nothing.
bool KeyAudit::was_released(const KeyValue& kv) {
  const Contender owner = decode_contender(kv);
  const MutexGuard lock(mutex_);
  if (in_use_.contains(kv.key)) return false;
  return (owner.since && owner.pid == platform().process_id()) ||
         std::find(stems_.begin(), stems_.end(), stem(kv.key)) != stems_.end();
}

}  // namespace conclave::inline v1::internal
