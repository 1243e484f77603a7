#include "apply/entry_command.h"

#include <google/protobuf/io/coded_stream.h>

#include <climits>
#include <cstdint>

namespace apply {
namespace {

using conclavepb::Entry;

enum WireType : uint8_t { kVarint = 0, kLengthDelimited = 2, kFixed32 = 5 };

bool skip_value(google::protobuf::io::CodedInputStream& input, uint32_t wire_type) {
  uint64_t number = 0;
  if (wire_type == kFixed32) return input.Skip(sizeof(uint32_t));
  if (wire_type == kVarint) return input.ReadVarint64(&number);
  return wire_type == kLengthDelimited && input.ReadVarint64(&number) && number <= INT_MAX &&
         input.Skip(static_cast<int>(number));
}

}  // namespace

Entry::CommandCase peek_command(const Bytes& data) {
  google::protobuf::io::CodedInputStream input(reinterpret_cast<const uint8_t*>(data.data()),
                                               static_cast<int>(data.size()));
  Entry::CommandCase command = Entry::COMMAND_NOT_SET;
  while (const uint32_t tag = input.ReadTag()) {
    if (!skip_value(input, tag & 7)) return Entry::COMMAND_NOT_SET;
    const auto field = static_cast<int>(tag >> 3);
    if (field < Entry::kPutFieldNumber) continue;
    if (field > Entry::kRevisionJumpFieldNumber || (tag & 7) != kLengthDelimited) return Entry::COMMAND_NOT_SET;
    command = static_cast<Entry::CommandCase>(field);
  }
  return command;
}

}  // namespace apply
