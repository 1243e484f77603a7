#include <utility>

#include "codec/codec.h"

namespace conclave::inline v1::internal {

Result<TxnResult> decode_txn(const Json& answer, const KeySpace& keys) {
  TxnResult result;
  result.succeeded = answer["succeeded"].boolean();
  result.revision = header_revision(answer);
  for (const Json& item : answer["responses"].items()) {
    auto& value = result.results.emplace_back().value;  // filled in place: GCC 12 suspects a move of it
    if (item.has("response_range")) {
      value.emplace<RangeResult>(decode_range(item["response_range"], keys));
    } else if (item.has("response_put")) {
      value.emplace<PutResult>(decode_put(item["response_put"], keys));
    } else if (item.has("response_delete_range")) {
      value.emplace<DeleteResult>(decode_delete(item["response_delete_range"], keys));
    } else if (item.has("response_txn")) {
      auto inner = decode_txn(item["response_txn"], keys);
      if (!inner) return inner;
      inner->revision = result.revision;  // a nested answer carries none
      value.emplace<TxnResult>(std::move(*inner));
    } else {
      return fail(Code::kInternal, "cannot decode the server's response to the transaction", Outcome::kMayHaveHappened);
    }
  }
  return result;
}

}  // namespace conclave::inline v1::internal
