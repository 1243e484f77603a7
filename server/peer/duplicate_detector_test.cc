#include "peer/duplicate_detector.h"

#include <gtest/gtest.h>

#include "peer/limits.h"

namespace peer {
namespace {

class DuplicateDetectorTest : public testing::Test {
 protected:
  // Each letter is a ping of that process. Returns the last report.
  std::optional<std::string> pings(std::string_view processes, Milliseconds gap = Milliseconds(250)) {
    std::optional<std::string> report;
    for (const char process : processes) {
      const std::string name(1, process);
      Hello hello{.sender = 2};
      if (sends_id_) hello.process_id = static_cast<unsigned char>(process);
      if (!sends_id_) hello.urls = {name};
      now_ += gap;
      if (auto other = detector_.note(hello, name, now_)) report = std::move(other);
    }
    return report;
  }

  DuplicateDetector detector_;
  DuplicateDetector::Time now_;
  bool sends_id_ = true;
};

TEST_F(DuplicateDetectorTest, ReportsProcessesThatKeepAlternating) {
  EXPECT_EQ(pings("abababa"), "b");
  EXPECT_EQ(pings("aaaa"), std::nullopt);
  EXPECT_EQ(pings("cabcabc"), "b");
}

TEST_F(DuplicateDetectorTest, TellsEarlierReleasesApartByTheirUrls) {
  sends_id_ = false;
  EXPECT_EQ(pings("abababa"), "b");
}

TEST_F(DuplicateDetectorTest, IgnoresRestartsWithLateMessages) {
  EXPECT_EQ(pings("abababcbcbcdefghijk"), std::nullopt);
}

TEST_F(DuplicateDetectorTest, IgnoresABacklog) { EXPECT_EQ(pings("abababababababab", Milliseconds(1)), std::nullopt); }

TEST_F(DuplicateDetectorTest, IgnoresRareChangesOfAddress) {
  sends_id_ = false;
  EXPECT_EQ(pings("abababababab", 2 * kAlternationGapMax), std::nullopt);
}

}  // namespace
}  // namespace peer
