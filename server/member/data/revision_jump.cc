#include "member/data/revision_jump.h"

#include "apply/entry_version.h"
#include "base/log.h"
#include "base/revision_floor.h"
#include "mvcc/revision.h"

namespace member {

static_assert(revision_floor(kRevisionFloorEnd.time_since_epoch() - std::chrono::seconds(1)) < mvcc::kMainMax / 10 * 9,
              "a clock that is ahead must not use up the revisions");

conclavepb::Entry revision_jump(std::chrono::nanoseconds wall, int64_t revision) {
  const int64_t floor = revision_floor(wall);
  if (floor > revision) {
    log_info("skipping the revisions that the lost cluster can have used", {{"from", revision}, {"to", floor}});
  } else {
    log_warn(
        "the clock is wrong, or the revision is ahead of it; skipping a fixed number of revisions, so fencing tokens "
        "can repeat if this data was recovered before",
        {{"from", revision}, {"skipped", kRevisionJumpWithoutClock}});
  }
  conclavepb::Entry entry;
  entry.set_internal(true);
  entry.mutable_revision_jump()->set_floor(floor);
  entry.mutable_revision_jump()->set_distance(kRevisionJumpWithoutClock);
  entry.set_version(apply::version_of(entry));
  return entry;
}

}  // namespace member
