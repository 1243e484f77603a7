// A member's response. Those of the key-value routes are decoded in one pass from the text, without a Json tree.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "codec/json.h"
#include "codec/key_space.h"
#include "codec/method.h"
#include "conclave/kv.h"
#include "conclave/result.h"
#include "conclave/txn.h"
#include "conclave/types.h"

namespace conclave::inline v1::internal {

// What surrounds the response to an exactly-once write.
struct Envelope {
  std::string client = {};
  std::uint64_t sequence = 0;
  bool applied = false;     // it encloses a response; otherwise the write is barred
  bool incomplete = false;  // the results of ranges and the previous values are missing
};

struct Response {
  ResponseHeader header = {};
  bool is_success = false;      // it is no error, and has a header if its route sends one
  bool unknown_result = false;  // `result` is a transaction with a result of an unknown kind, at any depth
  OpResult result = {};         // of a range, put, delete or transaction. Its keys have the client's prefix
  Json json = {};               // of any other request
  Envelope envelope = {};
};

// Returns nothing unless Json::parse() accepts `text`. Unknown fields are ignored, and a field that is absent or of
// another type reads as empty, zero or false.
std::optional<Response> decode_response(std::string_view text, const Method& method);

// These move the result out of the response, and remove the client's prefix from its keys.
RangeResult take_range(Response& response, const KeySpace& keys);
PutResult take_put(Response& response, const KeySpace& keys);
DeleteResult take_delete(Response& response, const KeySpace& keys);
Result<TxnResult> take_txn(Response& response, const KeySpace& keys);  // kInternal for an unknown result

}  // namespace conclave::inline v1::internal
