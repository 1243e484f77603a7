#include "member/data/local_view.h"

#include <algorithm>
#include <set>

#include "member/data/founding.h"

namespace member {
namespace {

constexpr size_t kViewHeaderBytes = 16;  // cluster id, member id
constexpr size_t kListHeaderBytes = 12;  // index, length

}  // namespace

std::vector<MemberList> member_lists_of(MemberList applied, const raft::Log& log, uint64_t commit_index) {
  apply::Members members;
  for (const apply::Member& member : applied.members) {
    if (!members.add(member)) return {};
  }
  std::vector<MemberList> lists;
  lists.push_back(std::move(applied));
  for (uint64_t index = lists.front().index + 1; index <= log.last_index(); ++index) {
    if (log.at(index).type != EntryType::kMembership) continue;
    conclavepb::MembershipChange change;
    if (index <= commit_index || !change.ParseFromString(*log.at(index).data)) return {};
    if (members.change(change)) lists.push_back({index, members.list()});
  }
  return lists;
}

Bytes encode(const LocalView& view) {
  Bytes out;
  if (view.lists.empty()) return out;
  append_integer(out, view.cluster_id);
  append_integer(out, view.member_id);
  for (const MemberList& list : view.lists) {
    const Bytes members = describe(view.cluster_id, list.members);
    append_integer(out, list.index);
    append_integer(out, static_cast<uint32_t>(members.size()));
    out += members;
  }
  return out;
}

std::optional<LocalView> decode_local_view(BytesView bytes) {
  if (bytes.size() <= kViewHeaderBytes) return std::nullopt;
  LocalView view{load_integer<uint64_t>(bytes), load_integer<uint64_t>(bytes, 8), {}};
  if (view.cluster_id == 0) return std::nullopt;
  for (bytes = bytes.subspan(kViewHeaderBytes); !bytes.empty();) {
    if (bytes.size() < kListHeaderBytes) return std::nullopt;
    MemberList& list = view.lists.emplace_back();
    list.index = load_integer<uint64_t>(bytes);
    const auto length = load_integer<uint32_t>(bytes, 8);
    bytes = bytes.subspan(kListHeaderBytes);
    etcdserverpb::MemberListResponse message;
    if (length > bytes.size() || !message.ParseFromArray(bytes.data(), static_cast<int>(length))) return std::nullopt;
    for (const auto& member : message.members()) list.members.push_back(apply::from_message(member));
    bytes = bytes.subspan(length);
  }
  return view;
}

const MemberList& newest_applied(const std::vector<LocalView>& views) {
  const auto older = [](const LocalView& a, const LocalView& b) {
    return a.lists.front().index < b.lists.front().index;
  };
  return std::max_element(views.begin(), views.end(), older)->lists.front();
}

// Any list from the newest applied one on may be the active one. The joining member does not count as a witness: if its
// id was in use before, it has forgotten what it acknowledged.
bool proves_membership(const std::vector<LocalView>& views, uint64_t id) {
  std::set<uint64_t> witnesses;
  for (const LocalView& view : views) {
    if (view.cluster_id != views.front().cluster_id || view.member_id == id) return false;
    witnesses.insert(view.member_id);
  }
  const uint64_t applied = newest_applied(views).index;
  for (const LocalView& view : views) {
    for (const MemberList& list : view.lists) {
      if (list.index < applied) continue;
      const raft::Membership membership = membership_of(list.members);
      if (!membership.contains(id) || !membership.every_quorum_includes(witnesses)) return false;
    }
  }
  return true;
}

}  // namespace member
