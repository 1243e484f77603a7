#include "member/alarms/quota.h"

#include <algorithm>

#include "base/log.h"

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

std::optional<int64_t> Quota::reserve(const conclavepb::Entry& command) {
  const Growth growth = growth_of(command, parts_.data);
  if (growth.bytes == 0) return 0;
  // Of many competing conditional transactions only one writes. Reserving for each could raise a false alarm. Copied
  // values are always reserved, because the limits on requests in flight do not bound them.
  const int64_t reserved = command.txn().compare().empty() ? growth.bytes : growth.copied_bytes;
  const int64_t needed = reserved_bytes_.fetch_add(reserved) + growth.bytes;
  if (used_bytes() + needed <= parts_.quota_bytes) return reserved;
  recovery_.refused(needed, parts_.clock.monotonic());
  release(reserved);
  return std::nullopt;
}

void Quota::refuse(Done done) {
  if (has_alarm()) return done(::fail(Code::kResourceExhausted, apply::kErrorNoSpace));
  parts_.alarms.set(true, parts_.member_id, etcdserverpb::NOSPACE, [this, done = std::move(done)](const auto& raised) {
    if (raised) log_exhausted();
    done(::fail(Code::kResourceExhausted, apply::kErrorNoSpace));
  });
}

void Quota::update_alarm(Time now) {
  const int64_t used = used_bytes();
  const bool recovered = recovery_.recovered(used, now);
  if (parts_.alarms.is_changing()) return;
  if (used > parts_.quota_bytes && !has_alarm()) {
    parts_.alarms.change(true, parts_.member_id, etcdserverpb::NOSPACE, [this] { log_exhausted(); });
  } else if (recovered && parts_.alarms.is_automatic(parts_.member_id, etcdserverpb::NOSPACE)) {
    parts_.alarms.change(false, parts_.member_id, etcdserverpb::NOSPACE, [this, used] {
      log_info("cleared this member's NOSPACE alarm: there is space again",
               {{"size_in_use_bytes", used}, {"quota_bytes", parts_.quota_bytes}});
    });
  }
}

bool Quota::compact(Time now, bool is_leader) {
  return compactor_.step(now, is_leader, has_alarm() ? recovery_.needed_bytes(now) : 0);
}

void Quota::log_exhausted() const {
  log_warn(
      "--quota-backend-bytes is exhausted: writes are rejected until space is freed. Delete keys and compact, or "
      "raise the quota",
      {{"size_in_use_bytes", used_bytes()}, {"quota_bytes", parts_.quota_bytes}});
}

}  // namespace member
