#include "peer/direct_writer.h"

#include <gtest/gtest.h>
#include <sys/socket.h>
#include <unistd.h>

#include <array>

#include "peer/frame.h"
#include "peer/test_peer.h"
#include "peer/wire.h"

namespace peer {
namespace {

using Written = DirectWriter::Written;

class DirectWriterTest : public testing::Test {
 protected:
  static std::array<int, 2> socket_pair() {
    std::array<int, 2> ends{};
    EXPECT_EQ(::socketpair(AF_UNIX, SOCK_STREAM, 0, ends.data()), 0);
    const int buffer_bytes = 4096;
    EXPECT_EQ(::setsockopt(ends[0], SOL_SOCKET, SO_SNDBUF, &buffer_bytes, sizeof buffer_bytes), 0);
    return ends;
  }
  static Bytes with_header(const Bytes& frame) {
    Bytes header;
    append_header(header, FrameType::kData, Lane::kAppend, as_bytes(frame));
    return header + frame;
  }

  const std::array<int, 2> ends_ = socket_pair();
  Stranger sender_{ends_[0]};
  Stranger receiver_{ends_[1]};
  DirectWriter writer_;
};

TEST_F(DirectWriterTest, WritesOnlySmallFramesToALentSocket) {
  EXPECT_EQ(writer_.write(Lane::kAppend, "early"), Written::kNothing);
  writer_.lend(ends_[0]);
  EXPECT_EQ(writer_.write(Lane::kAppend, Bytes(DirectWriter::kFrameBytesMax + 1, 'x')), Written::kNothing);
  EXPECT_EQ(writer_.write(Lane::kAppend, "frame"), Written::kAll);
  EXPECT_EQ(writer_.reclaim(), "");
  EXPECT_EQ(writer_.write(Lane::kAppend, "late"), Written::kNothing);
  sender_.finish();
  EXPECT_EQ(receiver_.hear(1000), with_header("frame"));
}

TEST_F(DirectWriterTest, NothingOvertakesTheRestOfAFrame) {
  const Bytes frame(DirectWriter::kFrameBytesMax, 'x');
  writer_.lend(ends_[0]);
  ASSERT_EQ(writer_.write(Lane::kAppend, frame), Written::kPart);
  const Bytes beginning = receiver_.hear(writer_.bytes_written());
  EXPECT_EQ(writer_.write(Lane::kAppend, "next"), Written::kNothing);
  EXPECT_EQ(beginning + writer_.reclaim(), with_header(frame));
}

TEST_F(DirectWriterTest, LeavesAFailedSocketToTheNetworkThread) {
  writer_.lend(ends_[0]);
  sender_.finish();
  EXPECT_EQ(writer_.write(Lane::kAppend, "frame"), Written::kNothing);
  EXPECT_EQ(writer_.bytes_written(), 0U);
}

class IdleWireTest : public DirectWriterTest, protected Wire::Owner {
 protected:
  void SetUp() override {
    Stream::Protocol::socket socket(io_, Stream::Protocol(AF_UNIX, 0), descriptor_);
    wire_ = std::make_shared<Wire>(Timing(Options()), std::make_shared<Stream>(std::move(socket)), Lane::kAppend,
                                   static_cast<Wire::Owner&>(*this));
    wire_->write();
  }
  bool take(std::vector<Bytes>& /*frames*/) override { return false; }
  void written(const std::vector<Bytes>& /*frames*/, size_t /*bytes*/) override { retired_ = wire_->retire(); }
  void on_round_trip(SteadyClock::duration /*took*/) override {}
  void on_reverse_request() override {}
  void on_broken(const std::string& why, bool /*silent*/) override { ADD_FAILURE() << why; }

  boost::asio::io_context io_;
  const int descriptor_ = ::dup(ends_[0]);
  std::shared_ptr<Wire> wire_;
  bool retired_ = false;
};

TEST_F(IdleWireTest, FinishesASendersFrameBeforeItRetires) {
  const Bytes frame(DirectWriter::kFrameBytesMax, 'x');
  ASSERT_EQ(wire_->direct()->write(Lane::kAppend, frame), Written::kPart);
  EXPECT_FALSE(wire_->retire());
  wire_->write();
  std::thread network([this] { io_.run(); });
  EXPECT_EQ(receiver_.hear(2 * frame.size()), with_header(frame));
  network.join();
  EXPECT_TRUE(retired_);
}

TEST_F(IdleWireTest, WritesNothingToAReusedDescriptor) {
  ASSERT_EQ(wire_->direct()->write(Lane::kAppend, "frame"), Written::kAll);
  wire_->close();
  const Stranger reused(::dup2(ends_[0], descriptor_));
  EXPECT_EQ(wire_->direct()->write(Lane::kAppend, "frame"), Written::kNothing);
}

TEST(DirectWrites, FramesStayWholeAndInOrderWhenTheSocketFillsUp) {
  Node a(1);
  Node b(2);
  Proxy proxy(b.url());
  a.know({{.id = 2, .urls = {proxy.url()}}});
  b.know({a.as_peer()});
  std::vector<Bytes> sent;
  const auto all_arrive = [&] { return eventually([&] { return b.got().count(1, Lane::kAppend) == sent.size(); }); };
  ASSERT_TRUE(a.deliver(2, Lane::kAppend, sent.emplace_back("first")));
  ASSERT_TRUE(all_arrive());
  proxy.freeze({Lane::kAppend});
  for (int i = 0; i < 200; ++i) {
    ASSERT_TRUE(a.network().send(2, Lane::kAppend, sent.emplace_back(60'000 + i, static_cast<char>(i))));
  }
  proxy.thaw();
  ASSERT_TRUE(all_arrive());
  EXPECT_TRUE(b.got().frames(1, Lane::kAppend) == sent);
}

}  // namespace
}  // namespace peer
