#include "lock/holder_lookup.h"

#include <algorithm>
#include <utility>

#include "codec/codec.h"
#include "lock/contenders.h"

namespace conclave::inline v1::internal {

namespace {
constexpr std::chrono::milliseconds kLookupLead{500};
}

RangeOptions oldest_key(std::string prefix) {
  return {.key = std::move(prefix),
          .prefix = true,
          .limit = 1,
          .order = SortOrder::kAscend,
          .sort_by = SortTarget::kCreate};
}

HolderLookup::HolderLookup(std::shared_ptr<SessionCore> session, const LockSpec& spec, TimePoint deadline)
    : session_(std::move(session)), spec_(spec), deadline_(deadline) {}

HolderLookup::~HolderLookup() {
  if (timer_ != 0) session_->core().loop().cancel(timer_);
}

void HolderLookup::schedule() {
  if (found_ || deadline_ == kNever) return;
  found_ = std::make_shared<Found>();
  const auto lead = std::min<BootClock::duration>((deadline_ - BootClock::now()) / 2, kLookupLead);
  auto read = [session = session_, found = found_, queue = spec_.queue(), deadline = deadline_] {
    const auto body = encode_range(oldest_key(queue), session->core().keys());
    if (!body) return;
    session->start_request({.path = path::kRange, .body = body->dump(), .deadline = deadline, .budgeted = false}, {},
                           [session, found](const Result<Reply>& reply) {
                             if (!reply) return;
                             auto keys = decode_range(reply->json, session->core().keys()).kvs;
                             const MutexGuard lock(found->mutex);
                             if (!keys.empty()) found->oldest = std::move(keys.front());
                           });
  };
  timer_ = session_->core().loop().at(deadline_ - lead, std::move(read));
}

std::string HolderLookup::describe(const std::optional<KeyValue>& blocker) const {
  std::optional<KeyValue> oldest;
  if (found_) {
    const MutexGuard lock(found_->mutex);
    oldest = found_->oldest;
  }
  // The writer that blocks a reader may itself be waiting.
  const bool holds = oldest || spec_.kind != HoldKind::kReadLock;
  if (!oldest) oldest = blocker;
  if (!oldest) return {};
  if (spec_.kind == HoldKind::kLeadership)
    return "the leader is " + quote_name(oldest->value) + " (key " + quote_name(oldest->key) + ")";
  const std::string contender = to_string(decode_contender(*oldest));
  if (spec_.kind == HoldKind::kPermit) return "the oldest permit is held by " + contender;
  return (holds ? "held by " : "queued behind ") + contender;
}

std::string HolderLookup::describe_local_wait() const {
  const std::string holder = describe(std::nullopt);
  return holder + (holder.empty() ? "" : "; ") + "another caller of this session is ahead";
}

}  // namespace conclave::inline v1::internal
