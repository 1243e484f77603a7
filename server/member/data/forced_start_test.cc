#include "member/data/forced_start.h"

#include <gtest/gtest.h>

#include "once/entries_test.h"

namespace member {
namespace {

void append_to_forced_log(wal::WalContents& log, uint64_t term, const conclavepb::Entry& entry) {
  log.entries.push_back({.index = log.last_index() + 1,
                         .term = term,
                         .type = EntryType::kCommand,
                         .data = std::make_shared<const Bytes>(entry.SerializeAsString())});
}

void expect_end_of_identities(const std::optional<LogEntry>& found, uint64_t index, uint64_t term) {
  ASSERT_TRUE(found);
  const LogEntry logged = found.value_or(LogEntry{});
  EXPECT_EQ(logged.index, index);
  EXPECT_EQ(logged.term, term);
  conclavepb::Entry entry;
  ASSERT_TRUE(entry.ParseFromString(*logged.data));
  EXPECT_EQ(entry.client_change().kind(), conclavepb::ClientChange::END_ALL);
  EXPECT_EQ(entry.version(), 3U);
  EXPECT_TRUE(entry.internal()) << "it has no user, and must work with authentication";
}

TEST(ForcedStart, EndsIdentitiesOnlyIfTheStoreOrTheLogEnablesThem) {
  wal::WalContents log;
  log.base_index = 10;
  log.base_term = 2;
  EXPECT_FALSE(entry_ending_identities(log, false));
  expect_end_of_identities(entry_ending_identities(log, true), 11, 2);

  conclavepb::Entry put;
  put.mutable_put()->set_key("k");
  append_to_forced_log(log, 3, {});
  append_to_forced_log(log, 3, put);
  EXPECT_FALSE(entry_ending_identities(log, false)) << "an earlier release must still be able to apply this log";

  append_to_forced_log(log, 3, once::test::change_of_clients(conclavepb::ClientChange::ENABLE));
  append_to_forced_log(log, 4, put);
  expect_end_of_identities(entry_ending_identities(log, false), 15, 4);
}

}  // namespace
}  // namespace member
