#include "cmd/status_command.h"

#include <gtest/gtest.h>

namespace {

const member::SnapshotStatus kStatus = {.hash = 0x9a9c42ec, .revision = 100000006, .keys = 2, .bytes = 20480};

// What `etcdutl snapshot status` prints, without the version.
TEST(SnapshotStatus, IsWrittenAsByEtcdutl) {
  EXPECT_EQ(find_status_writer("simple")(kStatus), "9a9c42ec, 100000006, 2, 20 kB, \n");
  EXPECT_EQ(find_status_writer("json")(kStatus),
            "{\"hash\":2593932012,\"revision\":100000006,\"totalKey\":2,\"totalSize\":20480,\"version\":\"\"}\n");
  EXPECT_EQ(find_status_writer("fields")(kStatus),
            "\"Hash\" : 2593932012\n\"Revision\" : 100000006\n\"Keys\" : 2\n\"Size\" : 20480\n\"Version\" : \n");
  EXPECT_EQ(find_status_writer("table")(kStatus),
            "┌──────────┬───────────┬────────────┬────────────┬─────────┐\n"
            "│   HASH   │ REVISION  │ TOTAL KEYS │ TOTAL SIZE │ VERSION │\n"
            "├──────────┼───────────┼────────────┼────────────┼─────────┤\n"
            "│ 9a9c42ec │ 100000006 │          2 │      20 kB │         │\n"
            "└──────────┴───────────┴────────────┴────────────┴─────────┘\n");
  EXPECT_EQ(find_status_writer("protobuf"), nullptr);
}

TEST(SnapshotStatus, SizesHaveTheUnitThatFits) {
  const auto size = [](uint64_t bytes) { return find_status_writer("simple")({.bytes = bytes}); };
  EXPECT_EQ(size(999), "0, 0, 0, 999 B, \n");
  EXPECT_EQ(size(1'000), "0, 0, 0, 1.0 kB, \n");
  EXPECT_EQ(size(1'234'567), "0, 0, 0, 1.2 MB, \n");
  EXPECT_EQ(size(9'960'000), "0, 0, 0, 10 MB, \n");
  EXPECT_EQ(size(~uint64_t{0}), "0, 0, 0, 18 EB, \n");
}

}  // namespace
