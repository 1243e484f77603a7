// POST /v3/kv/batch: several independent KV calls in one request. The SDK sends it when many threads call at once.
#include "http/router/batch.h"

#include <string>
#include <utility>
#include <vector>

#include "api/batch.pb.h"
#include "apply/shape.h"
#include "base/check.h"
#include "rpc/services/context.h"

namespace rpc {
namespace {

constexpr int kCallsPerBatchMax = 128;

class KvBatch {
 public:
  explicit KvBatch(const http::Router& router)
      : range_(find(router, "/etcdserverpb.KV/Range")),
        put_(find(router, "/etcdserverpb.KV/Put")),
        delete_(find(router, "/etcdserverpb.KV/DeleteRange")),
        txn_(find(router, "/etcdserverpb.KV/Txn")),
        once_(find(router, "/conclavepb.Once/Write")) {}

  void operator()(http::UnaryCall&& call) const {
    const auto request = call.take<conclavepb::BatchRequest>();
    if (request->calls_size() > kCallsPerBatchMax) {
      return call.reply.fail(Code::kInvalidArgument,
                             "a batch can have at most " + std::to_string(kCallsPerBatchMax) + " calls");
    }
    std::vector<http::BatchedCall> calls;
    calls.reserve(static_cast<size_t>(request->calls_size()));
    for (conclavepb::BatchRequest::Call& operation : *request->mutable_calls()) {
      if (calls.emplace_back(take(operation)).method != nullptr) continue;
      return call.reply.fail(Code::kInvalidArgument,
                             "call " + std::to_string(calls.size()) + " of the batch has no request");
    }
    http::run_batch(std::move(calls), std::move(call.info), std::move(call.reply));
  }

 private:
  static const http::UnaryMethod* find(const http::Router& router, const std::string& name) {
    const http::Router::Endpoint* endpoint = router.find_name(name);
    CHECK(endpoint != nullptr, "add_kv() and add_once() come first", name);
    return endpoint->unary;
  }

  http::BatchedCall take(conclavepb::BatchRequest::Call& operation) const {
    if (operation.has_request_range()) return {range_, http::MessagePtr(operation.release_request_range()), true};
    if (operation.has_request_once()) return {once_, http::MessagePtr(operation.release_request_once())};
    if (operation.has_request_put()) return {put_, http::MessagePtr(operation.release_request_put())};
    if (operation.has_request_delete_range())
      return {delete_, http::MessagePtr(operation.release_request_delete_range())};
    if (!operation.has_request_txn()) return {};
    const bool read_only = apply::is_read_only(operation.request_txn());
    return {txn_, http::MessagePtr(operation.release_request_txn()), read_only};
  }

  const http::UnaryMethod* range_;
  const http::UnaryMethod* put_;
  const http::UnaryMethod* delete_;
  const http::UnaryMethod* txn_;
  const http::UnaryMethod* once_;
};

}  // namespace

void add_batch(http::Router& router) {
  router.envelope("/v3/kv/batch", conclavepb::BatchRequest::default_instance(), KvBatch(router));
}

}  // namespace rpc
