#include "rpc/reads/stripped_values.h"

#include <algorithm>
#include <vector>

#include "api/once.pb.h"
#include "api/rpc.pb.h"

namespace rpc {
namespace {

// The rows of a write's response that have a value.
class RowsWithValues {
 public:
  explicit RowsWithValues(google::protobuf::Message& response) {
    if (auto* put = dynamic_cast<etcdserverpb::PutResponse*>(&response)) add(*put);
    if (auto* erased = dynamic_cast<etcdserverpb::DeleteRangeResponse*>(&response)) add(*erased);
    if (auto* txn = dynamic_cast<etcdserverpb::TxnResponse*>(&response)) add(*txn);
    if (auto* once = dynamic_cast<conclavepb::WriteResponse*>(&response)) add_write(*once);
  }
  auto begin() const { return rows_.begin(); }
  auto end() const { return rows_.end(); }

 private:
  void add(mvccpb::KeyValue& kv) {
    if (!kv.value().empty()) rows_.push_back(&kv);
  }
  void add(etcdserverpb::PutResponse& response) {
    if (response.has_prev_kv()) add(*response.mutable_prev_kv());
  }
  void add(etcdserverpb::DeleteRangeResponse& response) {
    for (mvccpb::KeyValue& kv : *response.mutable_prev_kvs()) add(kv);
  }
  template <class OneOf>
  void add_write(OneOf& part) {
    if (part.has_response_put()) add(*part.mutable_response_put());
    if (part.has_response_delete_range()) add(*part.mutable_response_delete_range());
    if (part.has_response_txn()) add(*part.mutable_response_txn());
  }
  void add(etcdserverpb::TxnResponse& response) {
    for (etcdserverpb::ResponseOp& part : *response.mutable_responses()) {
      add_write(part);
      if (!part.has_response_range()) continue;
      for (mvccpb::KeyValue& kv : *part.mutable_response_range()->mutable_kvs()) add(kv);
    }
  }

  std::vector<mvccpb::KeyValue*> rows_;
};

}  // namespace

void strip_values(google::protobuf::Message& response) {
  for (mvccpb::KeyValue* kv : RowsWithValues(response)) kv->set_value("?");
}

Status restore_values(google::protobuf::Message& response, mvcc::Reader& reader) {
  for (mvccpb::KeyValue* kv : RowsWithValues(response)) {
    // A compaction keeps the row that was current at its revision.
    TRY_ASSIGN(const mvcc::KeyValuePtr row, reader.get(kv->key(), std::max(kv->mod_revision(), reader.at().compacted)));
    if (row == nullptr || row->mod_revision != kv->mod_revision()) return fail(mvcc::compacted_error());
    kv->set_value(row->value);
  }
  return {};
}

}  // namespace rpc
