#include "rpc/reads/stripped_values.h"

#include <algorithm>
#include <string>

namespace rpc {

StrippedValues::StrippedValues(google::protobuf::Message& response) {
  if (auto* put = dynamic_cast<etcdserverpb::PutResponse*>(&response)) strip(*put);
  if (auto* erased = dynamic_cast<etcdserverpb::DeleteRangeResponse*>(&response)) strip(*erased);
  if (auto* txn = dynamic_cast<etcdserverpb::TxnResponse*>(&response)) strip(*txn);
}

void StrippedValues::strip(mvccpb::KeyValue& kv) {
  if (kv.value().empty()) return;
  std::string().swap(*kv.mutable_value());
  stripped_.push_back(&kv);
}

void StrippedValues::strip(etcdserverpb::PutResponse& response) {
  if (response.has_prev_kv()) strip(*response.mutable_prev_kv());
}

void StrippedValues::strip(etcdserverpb::DeleteRangeResponse& response) {
  for (mvccpb::KeyValue& kv : *response.mutable_prev_kvs()) strip(kv);
}

void StrippedValues::strip(etcdserverpb::TxnResponse& response) {
  for (etcdserverpb::ResponseOp& part : *response.mutable_responses()) {
    if (part.has_response_put()) strip(*part.mutable_response_put());
    if (part.has_response_delete_range()) strip(*part.mutable_response_delete_range());
    if (part.has_response_txn()) strip(*part.mutable_response_txn());
    if (!part.has_response_range()) continue;
    for (mvccpb::KeyValue& kv : *part.mutable_response_range()->mutable_kvs()) strip(kv);
  }
}

Status StrippedValues::restore(mvcc::Reader& reader) const {
  for (mvccpb::KeyValue* kv : stripped_) {
    // A compaction keeps the row that was current at its revision.
    TRY_ASSIGN(const mvcc::KeyValuePtr row, reader.get(kv->key(), std::max(kv->mod_revision(), reader.at().compacted)));
    if (row == nullptr || row->mod_revision != kv->mod_revision())
      return fail(Code::kOutOfRange, mvcc::kErrorCompacted);
    kv->set_value(row->value);
  }
  return {};
}

}  // namespace rpc
