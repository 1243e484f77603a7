// Rejects writes for which there is no space: under --quota-backend-bytes, or on the disk.
#include <algorithm>

#include "base/log.h"
#include "member/member_of.h"

namespace member {
namespace {

constexpr int64_t kRowOverheadBytes = 64;  // of a key-value or lease row, besides key and value

struct Growth {
  int64_t bytes = 0;
  int64_t copied_bytes = 0;  // the part that comes from the store, not from the request
};

Growth growth_of(const etcdserverpb::PutRequest& put, mvcc::Mvcc& data) {
  // A missing or unreadable key is reported when the put is applied.
  const mvcc::KeyValuePtr kept = put.ignore_value() ? data.reader()->get(put.key(), 0).value_or(nullptr) : nullptr;
  const auto copied = static_cast<int64_t>(kept ? kept->value.size() : 0);
  return {kRowOverheadBytes + static_cast<int64_t>(put.key().size() + put.value().size()) + copied, copied};
}

// Either branch may run, so the larger one counts.
Growth growth_of(const etcdserverpb::TxnRequest& txn, mvcc::Mvcc& data) {
  Growth largest;
  for (const auto* branch : {&txn.success(), &txn.failure()}) {
    Growth sum;
    for (const auto& operation : *branch) {
      Growth part;
      if (operation.has_request_put()) part = growth_of(operation.request_put(), data);
      if (operation.has_request_txn()) part = growth_of(operation.request_txn(), data);
      sum.bytes += part.bytes;
      sum.copied_bytes += part.copied_bytes;
    }
    largest = {std::max(largest.bytes, sum.bytes), std::max(largest.copied_bytes, sum.copied_bytes)};
  }
  return largest;
}

// Zero for deletes, compactions and the like: they must pass, or a full store could never shrink.
Growth growth_of(const conclavepb::Entry& command, mvcc::Mvcc& data) {
  if (command.has_put()) return growth_of(command.put(), data);
  if (command.has_txn()) return growth_of(command.txn(), data);
  return {.bytes = command.has_lease_grant() ? kRowOverheadBytes : 0};
}

}  // namespace

std::optional<int64_t> MemberOf::reserve_quota(const conclavepb::Entry& command) {
  const Growth growth = growth_of(command, active_);
  if (growth.bytes == 0) return 0;
  // Of many competing conditional transactions only one writes. Reserving for each could raise a false alarm. Copied
  // values are always reserved, because the limits on requests in flight do not bound them.
  const int64_t reserved = command.txn().compare().empty() ? growth.bytes : growth.copied_bytes;
  const int64_t needed = reserved_bytes_.fetch_add(reserved) + growth.bytes;
  if (!over_quota(needed)) return reserved;
  space_recovery_.refused(needed, world_.clock.monotonic());
  reserved_bytes_.fetch_sub(reserved);
  return std::nullopt;
}

// Free pages do not count: they are reused before the file grows, so a compaction makes room immediately.
bool MemberOf::over_quota(int64_t added_bytes) const {
  return active_.store()->stats().size_in_use_bytes + added_bytes > options_.quota_bytes;
}

void MemberOf::watch_space(Time now) {
  const int64_t used = active_.store()->stats().size_in_use_bytes;
  const bool recovered = space_recovery_.recovered(used, now);
  if (changing_alarm_.load()) return;
  if (over_quota(0) && !has_space_alarm()) {
    changing_alarm_ = true;
    raise_space_alarm([this] { changing_alarm_ = false; });
  } else if (recovered && apply::contains(applier_->automatic_alarms(), member_id(), etcdserverpb::NOSPACE)) {
    changing_alarm_ = true;
    set_alarm(false, member_id(), etcdserverpb::NOSPACE, [this, used](const Result<apply::Message>& cleared) {
      if (cleared) {
        log_info("cleared this member's NOSPACE alarm: there is space again",
                 {{"size_in_use_bytes", used}, {"quota_bytes", options_.quota_bytes}});
      }
      changing_alarm_ = false;
    });
  }
}

bool MemberOf::has_space_alarm() const { return apply::contains(alarms(), member_id(), etcdserverpb::NOSPACE); }

void MemberOf::raise_space_alarm(std::function<void()> done) {
  set_alarm(true, member_id(), etcdserverpb::NOSPACE, [this, done = std::move(done)](const auto& raised) {
    if (raised) {
      log_warn(
          "--quota-backend-bytes is exhausted: writes are rejected until space is freed. Delete keys and compact, or "
          "raise the quota",
          {{"size_in_use_bytes", active_.store()->stats().size_in_use_bytes}, {"quota_bytes", options_.quota_bytes}});
    }
    done();
  });
}

// Other members may have space, and clients fail over only on kUnavailable.
Error MemberOf::disk_full_error() const {
  if (applier_->members().size() == 1) return {Code::kResourceExhausted, kErrorNoSpace};
  return {Code::kUnavailable, kErrorDiskFullRejected};
}

}  // namespace member
