#include "member/consensus/commit_buffer.h"

#include <gtest/gtest.h>

#include "api/entry.pb.h"

namespace member {
namespace {

using std::chrono::milliseconds;

LogEntry entry_of(const conclavepb::Entry& command) {
  return {.data = std::make_shared<const Bytes>(command.SerializeAsString())};
}

LogEntry put(size_t value_bytes = 1) {
  conclavepb::Entry command;
  command.mutable_put()->set_value(Bytes(value_bytes, 'v'));
  return entry_of(command);
}

class CommitBufferTest : public testing::Test {
 protected:
  // Returns how many of these puts had to wait.
  int put_every(Time pause, int count) {
    int delayed = 0;
    for (int i = 0; i < count; ++i) {
      now_ += pause;
      buffer_.add({put()}, now_);
      if (buffer_.due() > now_) {
        ++delayed;
      } else {
        buffer_.take(now_);
      }
    }
    return delayed;
  }
  void make_busy() {
    put_every(milliseconds(1), 150);
    buffer_.take(now_);
  }

  CommitBuffer buffer_;
  Time now_ = std::chrono::hours(1);
};

TEST_F(CommitBufferTest, DelaysNothingInAQuietClusterOrAShortBurst) {
  EXPECT_EQ(put_every(milliseconds(3), 200), 0);
  now_ += std::chrono::seconds(1);
  EXPECT_EQ(put_every(std::chrono::microseconds(100), 900), 0);
  now_ += std::chrono::seconds(1);
  EXPECT_EQ(put_every(milliseconds(1), 10), 0);
  EXPECT_EQ(buffer_.due(), kWhenWoken);
}

TEST_F(CommitBufferTest, PassesAStreamOfPutsOnOncePerDelay) {
  make_busy();
  EXPECT_EQ(put_every(milliseconds(1), 400), 360);
  buffer_.add({put(), put()}, now_);
  EXPECT_EQ(buffer_.due(), now_ + CommitBuffer::kDelayMax);
  EXPECT_EQ(buffer_.take(now_).size(), 2U);
}

TEST_F(CommitBufferTest, DelaysNoOtherEntryAndNoLargeBatch) {
  conclavepb::Entry login;
  login.mutable_login();
  conclavepb::Entry grant;
  grant.mutable_lease_grant()->set_id(1);
  LogEntry membership = put();
  membership.type = EntryType::kMembership;
  for (const LogEntry& entry :
       {entry_of(login), entry_of(grant), membership, LogEntry(), put(CommitBuffer::kBytesMax)}) {
    make_busy();
    buffer_.add({put()}, now_);
    ASSERT_GT(buffer_.due(), now_);
    buffer_.add({entry, put()}, now_);
    EXPECT_EQ(buffer_.due(), kNow);
    EXPECT_EQ(buffer_.take(now_).size(), 3U);
  }
}

}  // namespace
}  // namespace member
