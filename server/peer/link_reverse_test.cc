// Member 1 cannot connect to member 2, but 2 can connect to 1.
#include <sys/socket.h>
#include <unistd.h>

#include "peer/frame.h"
#include "peer/test_peer.h"

namespace peer {
namespace {

TEST(Reverse, CarriesEveryChannelWhetherTheAddressRefusesOrHangs) {
  const auto silent = Listener::bind({"http://127.0.0.1:0"});
  for (const std::string& stale : {reserve_url(), (*silent)->urls()[0]}) {
    Node a(1);
    Node b(2);
    a.know({{.id = 2, .urls = {stale}}});
    b.know({a.as_peer()});
    const Bytes frame(500'000, 'x');
    for (const Lane lane : kAllLanes) {
      ASSERT_TRUE(a.deliver(2, lane, frame) && b.deliver(1, lane, frame));
      EXPECT_TRUE(
          eventually([&] { return b.got().frames(1, lane) == std::vector{frame} && a.got().count(2, lane) == 1; }));
    }
  }
}

TEST(Reverse, BothSidesNoticeAnExit) {
  for (const bool first_exits : {true, false}) {
    Node a(1);
    Node b(2);
    a.know({{.id = 2, .urls = {reserve_url()}}});
    b.know({a.as_peer()});
    ASSERT_TRUE(a.deliver(2, Lane::kControl, "x"));
    EXPECT_EQ(a.got().disconnected(2) + b.got().disconnected(1), 0);
    (first_exits ? a : b).stop();
    EXPECT_TRUE(eventually([&] { return a.got().disconnected(2) + b.got().disconnected(1) == 1; }));
  }
}

TEST(Reverse, ReturnsToADirectConnectionWithoutLoss) {
  const auto tolerant = [](Options& options) { options.election_timeout = std::chrono::seconds(30); };
  Node a(1, tolerant);
  Node b(2, tolerant);
  Proxy to_a(a.url());
  Proxy to_b(b.url());
  a.know({{.id = 2, .urls = {reserve_url()}}});
  b.know({{.id = 1, .urls = {to_a.url()}}});
  ASSERT_TRUE(a.deliver(2, Lane::kAppend, "first"));
  to_a.freeze();  // frames stay in flight on the reverse connection
  a.know({{.id = 2, .urls = {to_b.url()}}});
  size_t sent = 1;
  ASSERT_TRUE(eventually([&] {
    EXPECT_TRUE(a.network().send(2, Lane::kAppend, to_b.connections() > 0 ? "late" : "early"));
    ++sent;
    const auto frames = b.got().frames(1, Lane::kAppend);
    return !frames.empty() && frames.back() == "late";
  }));
  to_a.thaw();
  EXPECT_TRUE(eventually([&] { return b.got().count(1, Lane::kAppend) == sent; }));
  EXPECT_EQ(a.got().unreachable(2), 0);
}

// Plays member 1: accepts the next connection of this kind on the control channel.
Stranger accept_control(int listener, Hello::Kind kind) {
  for (;;) {
    int socket = -1;
    EXPECT_TRUE(eventually([&] { return socket >= 0 || (socket = ::accept(listener, nullptr, nullptr)) >= 0; }));
    Stranger connection(socket);
    const Bytes preamble = connection.hear(kPreambleBytes);
    const Bytes body = connection.hear(parse_preamble(as_bytes(preamble), Side::kHello).value().body_bytes);
    const Hello hello = parse_hello(as_bytes(preamble), as_bytes(body)).value();
    if (hello.kind != kind || hello.lane != Lane::kControl) continue;
    connection.say(encode(Answer{.cluster = kCluster, .member = 1}));
    return connection;
  }
}

Bytes control_frame(FrameType type) {
  const Bytes body(8, '\0');
  Bytes header;
  append_header(header, type, Lane::kControl, as_bytes(body));
  return header + body;
}

TEST(Reverse, ALateHelloDoesNotCloseTheDirectConnection) {
  const auto listener = Listener::bind({"http://127.0.0.1:0"}).value();
  Node b(2, [](Options& options) { options.election_timeout = std::chrono::seconds(30); });
  b.know({{.id = 1, .urls = listener->urls()}});
  const int socket = listener->release().front().descriptor;
  Stranger from_b = accept_control(socket, Hello::Kind::kLane);
  from_b.say(control_frame(FrameType::kReverseRequest));
  Stranger abandoned = accept_control(socket, Hello::Kind::kReverse);
  ::close(socket);

  Stranger direct(b.url());
  for (Stranger* connection : {&direct, &abandoned}) {
    connection->say(encode(Hello{.cluster = kCluster, .sender = 1, .addressee = 2}));
    ASSERT_TRUE(connection->answer());
  }
  abandoned.finish();
  ASSERT_TRUE(abandoned.closed());
  from_b.finish();
  ASSERT_TRUE(eventually([&] { return b.got().unreachable(1) == 1; }));
  direct.say(control_frame(FrameType::kData));
  EXPECT_TRUE(eventually([&] { return b.got().count(1, Lane::kControl) == 1; }));
  EXPECT_EQ(b.got().disconnected(1), 0);
}

TEST(Reverse, TheRequesterMustPassAdmission) {
  Node a(1, [](Options& options) { options.folder_id = 6; });
  Node b(2);
  a.know({{.id = 2, .urls = {reserve_url()}}});
  b.know({{.id = 1, .urls = {a.url()}, .folder_id = 5}});
  EXPECT_TRUE(eventually([&] { return a.got().other_folder() == 1; }));
  for (const Lane lane : kAllLanes) EXPECT_FALSE(a.network().send(2, lane, "x"));
}

TEST(Reverse, TheOpenerMustPassAdmission) {
  Node a(1);
  a.know({{.id = 2, .folder_id = 5}}, {3});
  const auto verdict = [&](uint64_t cluster, uint64_t sender, uint64_t folder) {
    Stranger opener(a.url());
    opener.say(encode(Hello{
        .kind = Hello::Kind::kReverse, .cluster = cluster, .sender = sender, .addressee = 1, .folder_id = folder}));
    return opener.answer().value_or(Answer{.verdict = Verdict::kNotUnderstood}).verdict;
  };
  EXPECT_EQ(verdict(kCluster, 2, 5), Verdict::kAccepted);
  EXPECT_EQ(verdict(kCluster + 1, 2, 5), Verdict::kWrongCluster);
  EXPECT_EQ(verdict(kCluster, 2, 6), Verdict::kOtherFolder);
  EXPECT_EQ(verdict(kCluster, 3, 5), Verdict::kRemoved);
  EXPECT_EQ(verdict(kCluster, 4, 5), Verdict::kUnknownSender);
}

TEST(Reverse, APeerWithATlsUrlGetsNoPlaintext) {
  Node a(1);
  Node b(3);
  a.know({{.id = 2, .urls = {reserve_url().insert(4, "s")}}, b.as_peer()});
  b.know({a.as_peer()});
  ASSERT_TRUE(a.deliver(3, Lane::kControl, "the URLs are set"));
  Stranger opener(a.url());
  opener.say(encode(Hello{.kind = Hello::Kind::kReverse, .cluster = kCluster, .sender = 2, .addressee = 1}));
  ASSERT_TRUE(opener.answer());
  EXPECT_TRUE(opener.closed());
}

}  // namespace
}  // namespace peer
