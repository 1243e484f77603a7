#include "discovery/stray_record_guard.h"

#include <utility>

#include "discovery/record.h"
#include "runtime/weak_call.h"

namespace conclave::inline v1::internal {

namespace {
constexpr std::chrono::seconds kStrayRetryPause{2};
}

StrayRecordGuard::StrayRecordGuard(const std::shared_ptr<Core>& core, const Instance& record)
    : core_(*core), start_(record.start) {
  Follower::Hooks hooks;
  hooks.on_list = [this](Listing now) {
    for (const KeyValue& kv : now.keys()) on_record(kv);
  };
  hooks.on_batch = [this](const WatchBatch& batch) {
    for (const Event& event : batch.events) on_record(event.kv);
  };
  follower_ = std::make_shared<Follower>(
      core, Follower::Options{.ranges = {{.key = record_key(record), .deletes = false}}}, std::move(hooks));
  follower_->start();
}

// Views take the deletion of a record that is not draining for an expiry. The mark causes the next call.
void StrayRecordGuard::on_record(const KeyValue& kv) const {
  auto record = decode_record(kv.key, kv.value);
  if (!record || record->start != start_) return;
  const bool marked = std::exchange(record->draining, true);
  Txn txn;
  txn.when(compare::mod_revision(kv.key) == kv.mod_revision)
      .then(marked ? op::del(kv.key) : op::put(kv.key, encode_record(*record), {.ignore_lease = true}));
  core_.start(txn_request(core_.keys(), txn, Effect::kIdempotent), core_.refresh_policy(),
              [&core = core_, list_again = weak_call(follower_.get(), &Follower::refresh)](const Result<Reply>& reply) {
                if (!reply) core.loop().at(after(kStrayRetryPause), list_again);
              });
}

}  // namespace conclave::inline v1::internal
