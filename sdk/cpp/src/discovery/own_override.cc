#include "discovery/own_override.h"

#include <utility>

#include "discovery/record.h"
#include "runtime/weak_call.h"

namespace conclave::inline v1::internal {

void OwnOverride::on_forbidden() {
  constexpr std::chrono::minutes kRolesAgain{1};
  assumption_ = Assumption::kOver;
  postpone(kRolesAgain);
}

Status OwnOverride::on_read(const Result<OpResult>& read, std::uint64_t epoch) {
  constexpr std::chrono::minutes kAfterDenial{10};  // long, because the server audits it
  assumption_ = Assumption::kOver;
  if (!read) {
    if (read.error().code != Code::kPermissionDenied) return fail(read.error());
    postpone(kAfterDenial);
    return {};
  }
  const RangeResult& found = *read->range();
  accept(found.kvs.empty() ? nullptr : &found.kvs.front());
  on_known_at(found.revision, epoch);
  return {};
}

bool OwnOverride::assume_missing() {
  if (assumption_ == Assumption::kPossible) assumption_ = Assumption::kMade;
  return assumption_ == Assumption::kMade;
}

std::optional<std::string> OwnOverride::take_assumption() {
  if (std::exchange(assumption_, Assumption::kOver) != Assumption::kMade) return std::nullopt;
  return key_;
}

void OwnOverride::on_known_at(Revision revision, std::uint64_t epoch) {
  read_at_ = kNever;
  revision_ = revision;
  epoch_ = epoch;
  denied_ = false;
}

void OwnOverride::follow() {
  if (read_at_ != kNever || follower_) return;
  Follower::Hooks hooks;
  hooks.on_list = weak_call(
      this, [](OwnOverride& self, Listing now) { self.accept(now.keys().empty() ? nullptr : &now.keys().front()); });
  hooks.on_batch = weak_call(this, [](OwnOverride& self, const WatchBatch& batch) {
    for (const Event& event : batch.events) self.accept(event.type == EventType::kDelete ? nullptr : &event.kv);
  });
  hooks.on_trouble = weak_call(this, [](OwnOverride& self, const Error& error) {
    if (error.outcome == Outcome::kNeverWorks) self.core_->loop().post(weak_call(&self, &OwnOverride::on_refused));
  });
  follower_ = std::make_shared<Follower>(
      core_, Follower::Options{.ranges = {{.key = key_, .from = Revision{number(revision_) + 1}}}, .epoch = epoch_},
      std::move(hooks));
  follower_->start();
}

// The follower would retry without checking the roles, and each denial is audited.
void OwnOverride::on_refused() {
  constexpr std::chrono::seconds kAfterRefusal{2};
  if (!follower_) return;
  unfollow();
  read_at_ = after(kAfterRefusal);
  hooks_.on_read_due();
}

void OwnOverride::unfollow() {
  if (read_at_ == kNever) read_at_ = {};
  if (follower_) std::exchange(follower_, nullptr)->end();
}

// As in a view, an invalid override leaves the previous one active.
void OwnOverride::accept(const KeyValue* kv) const {
  if (kv == nullptr || Override::decode(kv->value)) hooks_.on_value(kv == nullptr ? "" : kv->value);
}

void OwnOverride::postpone(std::chrono::minutes delay) {
  if (!std::exchange(denied_, true))
    core_->log(LogLevel::kInfo,
               key_ + ": the user may not read this override, so the record keeps the copy that operators write");
  read_at_ = after(delay);
}

}  // namespace conclave::inline v1::internal
