#include "client/calls/request.h"

#include <utility>
#include <variant>

#include "codec/codec.h"

namespace conclave::inline v1::internal {

namespace {

constexpr std::size_t kBatchedBodyBytesMax = 4096;  // so that a batch is far below every server's request limit

// What occurs in a request, in any branch and at any depth.
struct Contents {
  bool put = false;
  bool del = false;
  bool read = false;
  bool serializable_read = false;
  bool many_keys = false;
  std::string_view first_key = {};

  void uses(std::string_view key) {
    if (first_key.empty()) first_key = key;
  }
  void operator()(const RangeOptions& range) {
    uses(range.key);
    read = true;
    serializable_read = serializable_read || range.serializable;
    many_keys = many_keys || range.prefix || !range.range_end.empty();
  }
  void operator()(const Op::Put& op) {
    uses(op.key);
    put = true;
  }
  void operator()(const Op::Delete& op) {
    uses(op.key);
    del = true;
  }
  void operator()(const std::shared_ptr<const Txn>& nested) { (*this)(*nested); }
  void operator()(const Txn& txn) {
    for (const Compare& compare : txn.compares()) {
      uses(compare.key);
      many_keys = many_keys || compare.prefix;
    }
    for (const Op& op : txn.then_ops()) std::visit(*this, op.what);
    for (const Op& op : txn.otherwise_ops()) std::visit(*this, op.what);
  }
};

// A serializable read must not wait with others for a leader, and a read of many keys may be large and slow.
Result<Request> kv_request(const Method& method, Result<std::string> body, Effect effect, const Contents& contents) {
  if (!body) return fail(std::move(body.error()));
  Result<Request> request = Request{.method = method, .body = std::move(*body), .effect = effect};
  request->key = contents.first_key;
  request->linearizable = contents.put || (contents.read && !contents.serializable_read);
  request->batchable = request->body.size() <= kBatchedBodyBytesMax && !contents.serializable_read &&
                       !(effect == Effect::kNone && contents.many_keys);
  return request;
}

}  // namespace

Result<Request> json_request(const Method& method, const Result<Json>& body, Effect effect) {
  if (!body) return fail(body.error());
  return Request{.method = method, .body = body->dump(), .effect = effect};
}

Result<Request> range_request(const KeySpace& keys, const RangeOptions& options) {
  Contents contents;
  contents(options);
  return kv_request(method::kRange, encode_range(options, keys), Effect::kNone, contents);
}

Result<Request> put_request(const KeySpace& keys, std::string_view key, std::string_view value,
                            const PutOptions& options, Effect effect) {
  auto request =
      kv_request(method::kPut, encode_put(key, value, options, keys), effect, {.put = true, .first_key = key});
  if (request) request->returns_keys = options.prev_kv;
  return request;
}

Result<Request> delete_request(const KeySpace& keys, std::string_view key, const DeleteOptions& options) {
  auto request = kv_request(method::kDelete, encode_delete(key, options, keys), Effect::kOnce, {.first_key = key});
  if (request) request->linearizable = true;
  if (request) request->returns_keys = options.prev_kv;
  return request;
}

Result<Request> txn_request(const KeySpace& keys, const Txn& txn, Effect effect) {
  Contents contents;
  contents(txn);
  auto request =
      kv_request(method::kTxn, encode_txn(txn, keys), contents.put || contents.del ? effect : Effect::kNone, contents);
  if (request) request->returns_keys = true;
  return request;
}

}  // namespace conclave::inline v1::internal
