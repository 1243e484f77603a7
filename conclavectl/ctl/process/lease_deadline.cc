#include "ctl/process/lease_deadline.h"

#include <algorithm>
#include <ctime>
#include <utility>

namespace ctl {

std::chrono::nanoseconds boot_time() {
  timespec now{};
  ::clock_gettime(CLOCK_BOOTTIME, &now);
  return std::chrono::seconds(now.tv_sec) + std::chrono::nanoseconds(now.tv_nsec);
}

LeaseDeadline::LeaseDeadline(const conclave::Session& session, std::function<bool()> held,
                             std::chrono::milliseconds grace)
    : session_(session),
      held_(std::move(held)),
      margin_(std::chrono::milliseconds(session.ttl()) / 20),
      grace_(std::min(grace, std::chrono::milliseconds(session.ttl()) / 5)) {}

std::chrono::nanoseconds LeaseDeadline::kill_at() {
  const auto now = boot_time();  // read first, so that a delay makes the result earlier
  const auto remaining = session_.remaining();
  if (remaining.count() > 0) kill_at_ = std::max(kill_at_, now + remaining - margin_);
  return kill_at_;
}

std::chrono::milliseconds LeaseDeadline::time_to_stop() {
  const auto stop_at = kill_at() - grace_;
  const auto now = boot_time();
  if (!held_() || now >= stop_at) return {};
  return std::chrono::ceil<std::chrono::milliseconds>(stop_at - now);
}

}  // namespace ctl
