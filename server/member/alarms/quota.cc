#include "member/alarms/quota.h"

#include "base/log.h"

namespace member {

bool Quota::admits(int64_t growth_bytes) {
  if (growth_bytes == 0 || growth_bytes <= free_bytes()) return true;
  recovery_.refused(growth_bytes, parts_.clock.monotonic());
  return false;
}

void Quota::refuse(Done done) {
  if (has_alarm()) return done(::fail(Code::kResourceExhausted, apply::kErrorNoSpace));
  logged_ = false;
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
    logged_ = false;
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

// Logs once per alarm, although every write that waited for the alarm calls this.
void Quota::log_exhausted() {
  if (logged_.exchange(true)) return;
  log_warn(
      "--quota-backend-bytes is exhausted: writes are rejected until space is freed. Delete keys and compact, or "
      "raise the quota",
      {{"size_in_use_bytes", used_bytes()}, {"quota_bytes", parts_.quota_bytes}});
}

}  // namespace member
