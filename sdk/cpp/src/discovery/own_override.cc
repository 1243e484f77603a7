#include "discovery/own_override.h"

#include "codec/codec.h"
#include "discovery/record.h"

namespace conclave::inline v1::internal {

Status OwnOverride::read(const std::shared_ptr<Core>& core, ReadPermissions& permissions,
                         std::function<void()> listener, const std::stop_token& stop) {
  constexpr std::chrono::minutes kRolesAgain{1};
  constexpr std::chrono::minutes kAfterDenial{10};  // longer, because the server audits it
  if (permissions.forbid(*core, key_, stop)) return postpone(*core, kRolesAgain);
  const auto body = encode_range({.key = key_}, core->keys());
  if (!body) return fail(body.error());
  const std::uint64_t epoch = core->history().epoch();
  const auto reply = core->call(core->persistent_request(path::kRange, body->dump(), Effect::kNone), stop);
  if (!reply && reply.error().code == Code::kPermissionDenied) return postpone(*core, kAfterDenial);
  if (!reply) return fail(reply.error());
  const RangeResult found = decode_range(reply->json, core->keys());
  found.kvs.empty() ? value_.clear() : accept(found.kvs.front().value);
  read_at_ = kNever;
  logged_ = false;
  watch_ =
      std::make_shared<WatchCore>(core, WatchOptions{.key = key_, .from = Revision{number(found.revision) + 1}}, epoch);
  watch_->set_listener(std::move(listener));
  watch_->start();
  return {};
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
  if (!watch_) return;
  watch_->set_listener(nullptr);
  watch_->end({.code = Code::kFailedPrecondition, .message = "the override is no longer followed"});
  watch_ = nullptr;
  read_at_ = {};
}

// As in a view, an invalid override leaves the previous one active.
void OwnOverride::accept(const std::string& value) {
  if (Override::decode(value)) value_ = value;
}

Status OwnOverride::postpone(Core& core, std::chrono::minutes delay) {
  if (!std::exchange(logged_, true))
    core.log(LogLevel::kInfo, key_ + ": the user may not read this override, so it does not affect the record's Addr");
  read_at_ = after(delay);
  return {};
}

}  // namespace conclave::inline v1::internal
