// Lets the response of a write wait without the memory of its values. A stored row never changes, so they can be read
// again until a compaction removes them.
#pragma once

#include <cstddef>
#include <vector>

#include "api/rpc.pb.h"
#include "base/result.h"
#include "mvcc/mvcc.h"

namespace rpc {

class StrippedValues {
 public:
  // Clears the values in `response`, which must outlive this object.
  explicit StrippedValues(google::protobuf::Message& response);

  // Puts them back. Fails with kOutOfRange if one is no longer stored, or as Reader::get() does.
  Status restore(mvcc::Reader& reader) const;

 private:
  void strip(mvccpb::KeyValue& kv);
  void strip(etcdserverpb::PutResponse& response);
  void strip(etcdserverpb::DeleteRangeResponse& response);
  void strip(etcdserverpb::TxnResponse& response);

  std::vector<mvccpb::KeyValue*> stripped_;
};

}  // namespace rpc
