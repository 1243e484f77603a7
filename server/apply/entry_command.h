#pragma once

#include "api/entry.pb.h"
#include "base/bytes.h"

namespace apply {

// The kind of command in a serialized entry. It skips over the fields, so its time does not depend on their size.
// COMMAND_NOT_SET if there is none, or if only parsing the entry can tell.
conclavepb::Entry::CommandCase peek_command(const Bytes& data);

}  // namespace apply
