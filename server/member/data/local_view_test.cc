#include "member/data/local_view.h"

#include <gtest/gtest.h>

namespace member {
namespace {

constexpr uint64_t kJoiningId = 9;

MemberList voters_at(uint64_t index, const std::vector<uint64_t>& ids) {
  MemberList list{index, {}};
  for (const uint64_t id : ids) list.members.emplace_back().id = id;
  return list;
}

LocalView view_from(uint64_t member, std::vector<MemberList> lists) { return {77, member, std::move(lists)}; }

TEST(LocalView, WitnessesMustIntersectEveryQuorum) {
  const MemberList four = voters_at(10, {1, 2, 3, kJoiningId});
  EXPECT_TRUE(proves_membership({view_from(1, {four}), view_from(2, {four})}, kJoiningId));
  EXPECT_FALSE(proves_membership({view_from(1, {four})}, kJoiningId));
  EXPECT_FALSE(proves_membership({view_from(1, {four}), view_from(1, {four})}, kJoiningId)) << "one member, twice";
  EXPECT_FALSE(proves_membership({view_from(1, {four}), view_from(5, {four})}, kJoiningId)) << "not a voter";
  EXPECT_FALSE(proves_membership({view_from(1, {four}), {78, 2, {four}}}, kJoiningId)) << "another cluster";
  EXPECT_FALSE(proves_membership({view_from(1, {voters_at(10, {1, 2, kJoiningId})})}, kJoiningId));
}

TEST(LocalView, EveryListThatMayBeActiveCounts) {
  const MemberList four = voters_at(10, {1, 2, 3, kJoiningId});
  const auto with = [&four](std::vector<MemberList> lists) {
    return proves_membership({view_from(1, {four}), view_from(2, std::move(lists))}, kJoiningId);
  };
  EXPECT_TRUE(with({voters_at(8, {1, 2, 3})})) << "lags behind the addition";
  EXPECT_FALSE(with({voters_at(12, {1, 2, 3})})) << "applied the removal";
  EXPECT_FALSE(with({four, voters_at(12, {1, 2, 3})})) << "logged the removal";
  EXPECT_TRUE(with({four, voters_at(12, {1, 2, kJoiningId})})) << "logged the removal of the dead member";
  EXPECT_FALSE(with({four, voters_at(12, {1, 2, 3, 4, kJoiningId})})) << "3, 4 and the old id may have been a quorum";
}

TEST(LocalView, IncludesUncommittedChanges) {
  conclavepb::MembershipChange change;
  change.set_kind(conclavepb::MembershipChange::REMOVE);
  change.set_id(3);
  const auto data = std::make_shared<const Bytes>(change.SerializeAsString());
  const raft::Log log(10, 1, {{.index = 11, .term = 1, .type = EntryType::kMembership, .data = data}});
  const auto lists = member_lists_of(voters_at(10, {1, 2, 3}), log, 10);
  const LocalView view = decode_local_view(as_bytes(encode(view_from(2, lists)))).value_or(LocalView{});
  EXPECT_EQ(view.cluster_id, 77U);
  EXPECT_EQ(view.member_id, 2U);
  ASSERT_EQ(view.lists.size(), 2U);
  EXPECT_EQ(view.lists[1].index, 11U);
  EXPECT_EQ(view.lists[1].members, voters_at(11, {1, 2}).members);
  EXPECT_TRUE(member_lists_of(voters_at(10, {1, 2, 3}), log, 11).empty());
}

TEST(LocalView, TruncatedInputIsRefused) {
  const Bytes whole = encode(view_from(1, {voters_at(10, {1, 2})}));
  for (size_t size = 0; size < whole.size(); ++size)
    EXPECT_FALSE(decode_local_view(as_bytes(whole).first(size))) << size;
}

// Members of different releases exchange these bytes, so they never change.
TEST(LocalViewFormat, MatchesTheGoldenBytes) {
  using namespace std::string_literals;
  const Bytes golden =
      "\x07\0\0\0\0\0\0\0"                    // cluster id
      "\x02\0\0\0\0\0\0\0"                    // member id
      "\x09\0\0\0\0\0\0\0"                    // log index
      "\x14\0\0\0"                            // length of the MemberListResponse
      "\x0a\x02\x08\x07"                      // its header
      "\x12\x0e\x08\x02\x1a\x0ahttp://m:1"s;  // its member
  apply::Member member;
  member.id = 2;
  member.peer_urls = {"http://m:1"};
  EXPECT_EQ(encode(LocalView{7, 2, {{9, {member}}}}), golden);
  EXPECT_EQ(encode(decode_local_view(as_bytes(golden)).value_or(LocalView{})), golden);
}

}  // namespace
}  // namespace member
