#include "client/calls/retry_policy.h"

#include <algorithm>

#include "client/core.h"

namespace conclave::inline v1::internal {

namespace {
constexpr std::chrono::milliseconds kReadDelayMin{300};
constexpr int kCopies = 3;  // that should fit into a call's time
constexpr std::chrono::seconds kDelayMax{8};
constexpr std::chrono::seconds kSilenceMax{30};  // a member gives a proposal up much earlier
constexpr std::chrono::minutes kLoginMax{2};     // enough for a full queue of logins at the default bcrypt cost
constexpr std::chrono::microseconds kUploadTimePerByte{10};  // on a slow link
constexpr int kUploadShareDivisor = 25;  // the connection may be dead instead, so a copy keeps most of the call's time
}  // namespace

RetryPolicy choose_retry_policy(const Request& request, const CallPolicy& call, const Tuning& tuning, TimePoint now) {
  using Duration = BootClock::duration;
  const Duration timeout = call.deadline - now;
  const Duration usual_delay = 2 * tuning.call_quiet;
  RetryPolicy policy{.deadline = call.deadline,
                     .repeatable = request.effect != Effect::kOnce,
                     .budgeted = call.purpose == Purpose::kApplication,
                     .first_delay = call.first_delay.value_or(std::min(usual_delay, call.delay_max)),
                     .overdue_after = kDelayMax,
                     .probe_after = tuning.call_quiet,
                     .probe_timeout = tuning.probe,
                     .pause_max = call.pause_max};
  if (call.purpose == Purpose::kLogin) {  // it may be in a long queue, and etcd also hashes those that are closed
    policy.deadline = now + kLoginMax;
    policy.copies = 1;
    policy.first_delay = std::min(2 * usual_delay, std::max<Duration>(timeout / 2, kReadDelayMin));
    policy.overdue_after = kSilenceMax;
  } else if (call.purpose == Purpose::kRefresh) {  // these come by the hundred, and may be large
    policy.copies = 1;
    policy.first_delay = std::min(timeout / 2, policy.overdue_after);
  } else if (!request.method.needs_leader || request.effect == Effect::kNone) {  // a commit is as slow on any member
    policy.first_delay = std::min(policy.first_delay, std::max<Duration>(timeout / kCopies, kReadDelayMin));
  }
  // A large request may be crossing a slow link behind a proxy or between the members, and copies would compete for it.
  const Duration upload = kUploadTimePerByte * std::ssize(request.body);
  policy.first_delay += std::min(upload, timeout / kUploadShareDivisor);
  const Duration share = (policy.deadline - now) / kCopies;
  policy.delay_max =
      std::max({std::min({policy.overdue_after, call.delay_max, share}), policy.first_delay, 2 * upload});
  policy.overdue_after = std::max(policy.overdue_after, policy.delay_max);
  if (upload > usual_delay) policy.copies = 1;
  if (!policy.repeatable || request.method.expensive) policy.copies = 0;
  if (request.method.operation != nullptr) policy.silence_max = kSilenceMax + upload;
  if (request.method.identified) policy.free_copies = 2;  // only another request can tell an identified write's outcome
  return policy;
}

}  // namespace conclave::inline v1::internal
