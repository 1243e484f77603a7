#include "discovery/stray_record_guard.h"

#include <chrono>
#include <utility>

#include "codec/codec.h"
#include "discovery/record.h"
#include "runtime/weak_call.h"

namespace conclave::inline v1::internal {

namespace {
constexpr std::chrono::seconds kStrayRetryPause{2};
}

std::shared_ptr<StrayRecordGuard> StrayRecordGuard::start(std::shared_ptr<Core> core, const Instance& record) {
  auto guard = std::make_shared<StrayRecordGuard>(std::move(core), record);
  guard->core_->loop().post(weak_call(guard.get(), &StrayRecordGuard::check));
  return guard;
}

StrayRecordGuard::StrayRecordGuard(std::shared_ptr<Core> core, const Instance& record)
    : core_(std::move(core)), key_(record_key(record)), start_(record.start) {}

void StrayRecordGuard::check() {
  while (watch_ && (*watch_)->try_next()) continue;
  if (watch_ && (*watch_)->ended()) {
    watch_.reset();
    return retry_later();
  }
  send(range_request(core_->keys(), {.key = key_}), Effect::kNone);
}

// Views take the deletion of a record that is not draining for an expiry. The mark causes the next check.
void StrayRecordGuard::on_read(const RangeResult& found) {
  if (!watch_) {
    watch_.emplace(core_, WatchOptions{.key = key_, .from = Revision{number(found.revision) + 1}, .deletes = false},
                   core_->history().epoch(), weak_call(this, &StrayRecordGuard::check));
  }
  for (const KeyValue& kv : found.kvs) {
    auto record = decode_record(kv.key, kv.value);
    if (!record || record->start != start_) return;
    const bool marked = std::exchange(record->draining, true);
    Txn txn;
    txn.when(compare::mod_revision(key_) == kv.mod_revision)
        .then(marked ? op::del(key_) : op::put(key_, encode_record(*record), {.ignore_lease = true}));
    send(txn_request(core_->keys(), txn, Effect::kIdempotent), Effect::kIdempotent);
  }
}

void StrayRecordGuard::send(Result<Request> request, Effect effect) {
  if (core_->closed()) return;
  const auto on_reply = [effect](StrayRecordGuard& self, const Result<Reply>& reply) {
    if (!reply) return self.retry_later();
    if (effect == Effect::kNone) self.on_read(decode_range(reply->json, self.core_->keys()));
  };
  core_->start(std::move(request), core_->refresh_policy(),
               [core = core_.get(), handle = weak_call(this, on_reply)](Result<Reply> reply) {  // the call holds `core`
                 core->loop().post([handle, reply = std::move(reply)] { handle(reply); });
               });
}

void StrayRecordGuard::retry_later() {
  core_->loop().cancel(retry_);
  retry_ = core_->loop().at(after(kStrayRetryPause), weak_call(this, &StrayRecordGuard::check));
}

}  // namespace conclave::inline v1::internal
