// ClusterAdmin and Maintenance, against Conclave and etcd. tests/ctl covers the calls that need several members.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <atomic>
#include <chrono>
#include <optional>
#include <stop_token>
#include <string>

#include "admin/headerless_call.h"
#include "conclave/cluster_admin.h"
#include "conclave/lease.h"
#include "conclave/maintenance.h"
#include "support/test_auth.h"
#include "support/test_wait.h"

namespace conclave::maintenance_test {
namespace {

using namespace std::chrono_literals;
using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::SizeIs;

class Administration : public ::testing::TestWithParam<const char*> {
 protected:
  ClientOptions options() const { return {.endpoints = {server.endpoint()}, .call_timeout = 30s}; }
  bool is_etcd_3_4() const { return member.status().or_throw().version.starts_with("3.4."); }

  testing::TestServer server{testing::with_fast_hashing({.program = GetParam()})};
  Client client = Client::open(options()).or_throw();
  ClusterAdmin admin{client};
  Maintenance member = Maintenance::open(options(), server.endpoint()).or_throw();
};
INSTANTIATE_TEST_SUITE_P(Servers, Administration, ::testing::Values("", CONCLAVE_ETCD),
                         [](const auto& server) { return server.index == 0 ? "default" : "etcd"; });

void fill(const Client& client) {
  for (int i = 0; i < 4; ++i) client.put("large" + std::to_string(i), std::string(1'000'000, 'x')).or_throw();
}

std::string unused_peer_url() { return "http://127.0.0.1:" + std::to_string(testing::reserve_port()); }

TEST_P(Administration, ChangesMembers) {
  // etcd 3.4 responds to a change before its Raft node counts it as applied, and drops another change until then.
  const auto await_applied = [this] { client.put("applied", "").or_throw(); };
  const ClusterMember self = admin.members().or_throw().at(0);
  EXPECT_THAT(self.client_urls, ElementsAre(server.endpoint()));
  EXPECT_EQ(admin.add_member({}).error().code, Code::kInvalidArgument);
  await_applied();
  EXPECT_EQ(admin.add_member(self.peer_urls, {.learner = true}).error().code, Code::kFailedPrecondition);

  await_applied();
  const AddedMember added = admin.add_member({unused_peer_url()}, {.learner = true}).or_throw();
  EXPECT_TRUE(added.member.learner);
  EXPECT_THAT(added.members, ::testing::UnorderedElementsAre(self, added.member));
  await_applied();
  EXPECT_EQ(admin.promote_member(added.member.id).error().code, Code::kFailedPrecondition);
  await_applied();
  const std::vector<std::string> moved = {unused_peer_url()};
  EXPECT_THAT(admin.update_member(added.member.id, moved).or_throw(),
              ::testing::Contains(::testing::Field(&ClusterMember::peer_urls, moved)));
  await_applied();
  const Error last_voter = admin.remove_member(self.id).error();
  EXPECT_EQ(last_voter.code, Code::kFailedPrecondition) << last_voter.message;
  EXPECT_EQ(last_voter.outcome, Outcome::kNothingHappened);
  EXPECT_THAT(admin.members({.serializable = true}).or_throw(), SizeIs(2));
}

TEST_P(Administration, InspectsAMember) {
  const Lease lease = grant_lease(client, 600s).or_throw();
  EXPECT_THAT(admin.leases().or_throw(), ElementsAre(lease.id));
  const Revision first = client.put("k", "1").or_throw().revision;
  const auto hash = member.hash_kv({}, {.timeout = is_etcd_3_4() ? 2s : 30s});
  client.put("k", "2").or_throw();
  if (is_etcd_3_4()) {
    EXPECT_EQ(hash.error().code, Code::kUnimplemented);
  } else {
    EXPECT_NE(member.hash_kv().or_throw().hash, hash->hash);
    EXPECT_EQ(member.hash_kv(first).or_throw().hash, hash->hash);
  }

  member.defragment().or_throw();
  const MemberStatus status = member.status().or_throw();
  EXPECT_TRUE(status.is_leader());
  EXPECT_EQ(status.header.member_id, admin.members().or_throw().at(0).id);
  EXPECT_EQ(number(status.header.revision), number(first) + 1);
  EXPECT_GT(status.raft_applied_index, 0U);
  EXPECT_GT(status.database_bytes_in_use, 0);
  member.move_leader(status.leader_id).or_throw();
  EXPECT_EQ(member.move_leader(123).error().code, Code::kFailedPrecondition);

  const Alarm alarm{.member_id = status.header.member_id, .type = AlarmType::kNoSpace};
  EXPECT_FALSE(admin.disarm(alarm).or_throw());
  const auto activate = internal::Json::object()
                            .set("action", "ACTIVATE")
                            .set("memberID", std::to_string(alarm.member_id))
                            .set("alarm", "NOSPACE");
  internal::headerless_call(client, "/v3/maintenance/alarm", activate, internal::Effect::kOnce, {}, "alarms")
      .or_throw();
  EXPECT_THAT(admin.alarms().or_throw(), ElementsAre(alarm));
  EXPECT_EQ(member.fetch("/health").or_throw().status, 503);
  EXPECT_TRUE(admin.disarm(alarm).or_throw());
  EXPECT_THAT(admin.alarms().or_throw(), ElementsAre());
}

TEST_P(Administration, FetchesPagesWithoutLoggingIn) {
  const Client root = testing::enable_authentication(options());
  const auto outsider = Maintenance::open(testing::as_user(options(), "nobody"), server.endpoint()).or_throw();
  EXPECT_THAT(outsider.fetch("/version").or_throw().body, HasSubstr("etcdserver"));
  EXPECT_THAT(outsider.fetch("/metrics").or_throw().body, HasSubstr("etcd_server_has_leader 1"));
  EXPECT_EQ(outsider.fetch("/missing").or_throw().status, 404);
  EXPECT_EQ(outsider.fetch("/health HTTP/1.1\r\nX: y").error().code, Code::kInvalidArgument);
  const auto discard = [](std::string_view, std::uint64_t) { return Status(); };
  EXPECT_THAT(outsider.snapshot(discard).error().message, HasSubstr("authentication failed"));
  EXPECT_FALSE(Maintenance::open(options(), server.endpoint() + "," + unused_peer_url()));

  server.pause();
  EXPECT_EQ(member.fetch("/version", {.timeout = 50ms}).error().code, Code::kDeadlineExceeded);
  server.kill();
  EXPECT_EQ(member.fetch("/version").error().code, Code::kUnavailable);
}

TEST_P(Administration, StreamsASnapshot) {
  fill(client);
  std::uint64_t received = 0;
  std::uint64_t announced = 0;
  const auto count = [&](std::string_view bytes, std::uint64_t total) {
    if (received == 0) announced = total;
    received += bytes.size();
    return Status();
  };
  const SnapshotInfo info = member.snapshot(count).or_throw();
  EXPECT_EQ(info.bytes, received);
  EXPECT_GT(received, 4'000'000U);
  EXPECT_EQ(announced, received);

  const auto refuse = [](std::string_view, std::uint64_t) -> Status { return fail(Code::kAborted, "disk full"); };
  EXPECT_EQ(member.snapshot(refuse).error().message, "disk full");
  std::stop_source stop;
  const auto cancel = [&](std::string_view, std::uint64_t) { return stop.request_stop(), Status(); };
  EXPECT_EQ(member.snapshot(cancel, {.call = {.stop = stop.get_token()}}).error().code, Code::kCancelled);
  Client closing = member.client();
  const auto close = [&](std::string_view, std::uint64_t) { return closing.close(); };
  EXPECT_EQ(member.snapshot(close).error().code, Code::kFailedPrecondition);
}

TEST_P(Administration, APausedStreamReadsNothingAndBlocksNoOtherCall) {
  fill(client);
  // etcd 3.4's gateway can cut off a large response that starts during another (grpc-go issue 5358). Its second
  // download therefore comes from another server, through the same transport.
  std::optional<testing::TestServer> other;
  if (is_etcd_3_4()) {
    other.emplace(testing::with_fast_hashing({.program = GetParam()}));
    member = Maintenance::open(options(), other->endpoint()).or_throw();
    fill(member.client());
  }
  const auto bytes = std::make_shared<std::atomic<std::size_t>>(0);
  const auto done = std::make_shared<std::atomic<bool>>(false);
  server.pause();
  const auto stream = internal::system_transport()
                          ->member(server.endpoint(), {})
                          ->stream(
                              {.path = "/v3/maintenance/snapshot", .head = "{}"},
                              [bytes](std::string_view piece) { *bytes += piece.size(); },
                              [done](const internal::HttpReply&) { *done = true; });
  stream->pause();
  server.resume();
  // A whole second download shows that the first has had the time to complete.
  member.snapshot([](std::string_view, std::uint64_t) { return Status(); }).or_throw();
  EXPECT_LT(*bytes, 1'000'000U);
  stream->resume();
  EXPECT_TRUE(testing::eventually([&] { return done->load(); }, 60s));
  EXPECT_GT(*bytes, 4'000'000U);
}

}  // namespace
}  // namespace conclave::maintenance_test
