#include "discovery/own_override.h"

#include "discovery/record.h"
#include "runtime/blocking.h"

namespace conclave::inline v1::internal {

bool OwnOverride::may_read(Core& core, ReadPermissions& permissions, const std::stop_token& stop) {
  constexpr std::chrono::minutes kRolesAgain{1};
  if (!run_blocking(permissions.forbid(core, key_, stop))) return true;
  postpone(core, kRolesAgain);
  return false;
}

Status OwnOverride::on_read(Core& core, const Result<OpResult>& read, std::uint64_t epoch) {
  constexpr std::chrono::minutes kAfterDenial{10};  // long, because the server audits it
  if (!read) {
    if (read.error().code != Code::kPermissionDenied) return fail(read.error());
    postpone(core, kAfterDenial);
    return {};
  }
  const RangeResult& found = *read->range();
  found.kvs.empty() ? value_.clear() : accept(found.kvs.front().value);
  read_at_ = kNever;
  revision_ = found.revision;
  epoch_ = epoch;
  logged_ = false;
  return {};
}

void OwnOverride::watch(const std::shared_ptr<Core>& core, std::function<void()> listener) {
  watch_ =
      std::make_shared<WatchCore>(core, WatchOptions{.key = key_, .from = Revision{number(revision_) + 1}}, epoch_);
  watch_->set_listener(std::move(listener));
  watch_->start();
}

void OwnOverride::poll() {
  constexpr std::chrono::seconds kAfterRefusedWatch{2};
  if (!watch_) return;
  while (const auto batch = watch_->try_next()) {
    if (batch->gap) return unwatch();
    for (const Event& event : batch->events) event.type == EventType::kDelete ? value_.clear() : accept(event.kv.value);
  }
  if (!watch_->ended()) return;
  unwatch();
  read_at_ = after(kAfterRefusedWatch);
}

void OwnOverride::unwatch() {
  if (read_at_ == kNever) read_at_ = {};
  if (!watch_) return;
  watch_->set_listener(nullptr);
  watch_->end({.code = Code::kFailedPrecondition, .message = "the override is no longer followed"});
  watch_ = nullptr;
}

// As in a view, an invalid override leaves the previous one active.
void OwnOverride::accept(const std::string& value) {
  if (Override::decode(value)) value_ = value;
}

void OwnOverride::postpone(Core& core, std::chrono::minutes delay) {
  if (!std::exchange(logged_, true))
    core.log(LogLevel::kInfo, key_ + ": the user may not read this override, so it does not affect the record's Addr");
  read_at_ = after(delay);
}

}  // namespace conclave::inline v1::internal
