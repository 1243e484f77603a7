// Lets the response of a write wait without the memory of its values. A stored row never changes, so they can be read
// again until a compaction removes them.
#pragma once

#include <google/protobuf/message.h>

#include "base/result.h"
#include "mvcc/mvcc.h"

namespace rpc {

// Replaces each nonempty value in `response` with a placeholder of one byte.
void strip_values(google::protobuf::Message& response);

// Puts the values back. Fails with kOutOfRange if one is no longer stored, or as Reader::get() does.
Status restore_values(google::protobuf::Message& response, mvcc::Reader& reader);

}  // namespace rpc
