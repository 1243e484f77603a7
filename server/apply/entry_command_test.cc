#include "apply/entry_command.h"

#include <gtest/gtest.h>

namespace apply {
namespace {

using conclavepb::Entry;

TEST(PeekCommand, FindsEveryCommandBehindAllOtherFields) {
  const auto& commands = *Entry::descriptor()->FindOneofByName("command");
  for (int i = 0; i < commands.field_count(); ++i) {
    Entry entry;
    entry.set_version(3);
    entry.set_wall_ms(-1);
    entry.set_user("root");
    entry.mutable_identity()->set_sequence(7);
    entry.set_request_checksum(0x7a7a7a7a);
    Entry::GetReflection()->MutableMessage(&entry, commands.field(i));
    EXPECT_EQ(peek_command(entry.SerializeAsString()), entry.command_case()) << commands.field(i)->name();
  }
}

TEST(PeekCommand, TakesTheLastCommandAsParsingDoes) {
  Entry put;
  put.mutable_put()->set_key("a");
  Entry revoke;
  revoke.mutable_lease_revoke()->set_id(1);
  EXPECT_EQ(peek_command(put.SerializeAsString() + revoke.SerializeAsString()), Entry::kLeaseRevoke);
}

TEST(PeekCommand, FindsNoneInAnEmptyOrTruncatedEntry) {
  Entry put;
  put.mutable_put()->set_key("key");
  const Bytes data = put.SerializeAsString();
  for (size_t size = 0; size < data.size(); ++size) {
    EXPECT_EQ(peek_command(data.substr(0, size)), Entry::COMMAND_NOT_SET) << size;
  }
}

}  // namespace
}  // namespace apply
