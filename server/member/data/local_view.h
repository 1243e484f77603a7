// Joining a cluster that has no leader to confirm its member list.
//
// One member's list may be stale and name an id that was removed since. But every committed membership change is in the
// store or log of a majority. So the views of members that intersect every majority show all changes that can have been
// committed. The encoding is in docs/internals/format-peer.md.
#pragma once

#include <optional>
#include <vector>

#include "apply/members.h"
#include "base/bytes.h"
#include "raft/log.h"

namespace member {

struct MemberList {
  uint64_t index = 0;  // of the log
  std::vector<apply::Member> members;
};

struct LocalView {
  uint64_t cluster_id = 0;
  uint64_t member_id = 0;
  std::vector<MemberList> lists;  // the applied one, then the result of each later membership entry in the log
};

// LocalView::lists. Empty while a committed change is being applied, because `applied` may or may not include it.
std::vector<MemberList> member_lists_of(MemberList applied, const raft::Log& log, uint64_t commit_index);

Bytes encode(const LocalView& view);                          // empty without lists
std::optional<LocalView> decode_local_view(BytesView bytes);  // has at least one list

// The most recent applied list. `views` is not empty.
const MemberList& newest_applied(const std::vector<LocalView>& views);
// Whether `views` prove that `id` was added and has not been removed.
bool proves_membership(const std::vector<LocalView>& views, uint64_t id);

}  // namespace member
