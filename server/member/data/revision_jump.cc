#include "member/data/revision_jump.h"

#include "apply/entry_version.h"
#include "base/log.h"
#include "mvcc/revision.h"

namespace member {
namespace {

// Recovered clusters have used the floors of earlier releases, so no change may lower the floor of any time.
constexpr std::chrono::sys_days kFloorBegin = std::chrono::year(2025) / 1 / 1;
constexpr std::chrono::sys_days kFloorEnd = std::chrono::year(2050) / 1 / 1;
using FloorRevisions = std::chrono::duration<int64_t, std::ratio<1, 10'000>>;
constexpr int64_t kJumpWithoutClock = 1'000'000'000;

static_assert(FloorRevisions(kFloorEnd - kFloorBegin).count() < mvcc::kMainMax / 10 * 9,
              "a clock that is ahead must not use up the revisions");

int64_t revision_floor(std::chrono::nanoseconds wall) {
  const std::chrono::sys_time<std::chrono::nanoseconds> now(wall);
  if (now < kFloorBegin || now >= kFloorEnd) return 0;
  return std::chrono::floor<FloorRevisions>(now - kFloorBegin).count();
}

}  // namespace

conclavepb::Entry revision_jump(std::chrono::nanoseconds wall, int64_t revision) {
  const int64_t floor = revision_floor(wall);
  if (floor > revision) {
    log_info("skipping the revisions that the lost cluster can have used", {{"from", revision}, {"to", floor}});
  } else {
    log_warn(
        "the clock is wrong, or the revision is ahead of it; skipping a fixed number of revisions, so fencing tokens "
        "can repeat if this data was recovered before",
        {{"from", revision}, {"skipped", kJumpWithoutClock}});
  }
  conclavepb::Entry entry;
  entry.set_internal(true);
  entry.mutable_revision_jump()->set_floor(floor);
  entry.mutable_revision_jump()->set_distance(kJumpWithoutClock);
  entry.set_version(apply::version_of(entry));
  return entry;
}

}  // namespace member
