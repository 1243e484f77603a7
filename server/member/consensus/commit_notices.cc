#include "member/consensus/commit_notices.h"

#include <utility>

namespace member {

void CommitNotices::begin_step(bool awaited, Time now) {
  if (awaited) prompt_until_ = now + kPromptFor;
  node_.let_commit_wait(now >= prompt_until_);
  if (now < due_) return;
  node_.announce_commit();
  due_ = kWhenWoken;
  withholding_ = false;
}

// The timer keeps running after an append has carried the index. It thus only moves forward, which wakes no thread.
void CommitNotices::end_step(Time now) {
  const bool before = std::exchange(withholding_, node_.withholds_commit());
  if (withholding_ && !before) due_ = now + kDelayMax;
}

}  // namespace member
