// KV: range, put, delete, txn, compaction. Checks the shape; reads are answered here, writes go through the log.
#include "apply/read_txn.h"
#include "apply/shape.h"
#include "rpc/reads/range_pages.h"
#include "rpc/services/context.h"
#include "rpc/services/serve_read.h"
#include "rpc/services/write_commands.h"

namespace rpc {
namespace {

using etcdserverpb::CompactionRequest;
using etcdserverpb::CompactionResponse;
using etcdserverpb::DeleteRangeRequest;
using etcdserverpb::DeleteRangeResponse;
using etcdserverpb::PutRequest;
using etcdserverpb::PutResponse;
using etcdserverpb::RangeRequest;
using etcdserverpb::RangeResponse;
using etcdserverpb::TxnRequest;
using etcdserverpb::TxnResponse;

class LargeRange final : public LargeRead {
 public:
  LargeRange(Context& context, std::shared_ptr<const RangeRequest> request)
      : pages_(context.member, context.header, std::move(request)) {}
  Result<bool> next(mvcc::Reader& reader, http::PartsEncoder& to) override {
    google::protobuf::Arena arena;  // saves three allocations per key
    auto* part = static_cast<RangeResponse*>(RangeResponse::default_instance().New(&arena));
    TRY_ASSIGN(const bool last, pages_.next(reader, part));
    to.add(*part);
    return last;
  }
  void restart() override { pages_.restart(); }
  bool whole() const override { return pages_.in_one_piece(); }

 private:
  RangePages pages_;
};

// A single key is never worth reading twice, so it only counts against the rest of its batch.
Status read_range(mvcc::Reader& reader, const RangeRequest& request, mvcc::ReadBudget& budget,
                  RangeResponse* response) {
  if (!request.range_end().empty()) return reader.read(request, mvcc::Count::kExact, budget, response);
  mvcc::ReadBudget unlimited;
  TRY(reader.read(request, mvcc::Count::kExact, unlimited, response));
  budget.read(unlimited.read_bytes());
  return {};
}

void range(Context& context, http::UnaryCall call) {
  const std::shared_ptr<const RangeRequest> request = call.take<RangeRequest>();
  if (auto sound = apply::check_range(*request); !sound) return call.reply.send(::fail(sound.error()));
  context.counters.ranges.add();
  struct Fill {
    Context& context;
    std::shared_ptr<const RangeRequest> request;
    Status operator()(mvcc::Reader& reader, mvcc::ReadBudget& budget, RangeResponse* response) const {
      TRY(read_range(reader, *request, budget, response));
      context.header.fill_at(reader.at().revision, response->mutable_header());
      return {};
    }
  };
  serve_read<RangeResponse>(context, call.info, request->serializable(), std::move(call.reply), Fill{context, request},
                            [](const Fill& fill) { return std::make_unique<LargeRange>(fill.context, fill.request); });
}

void read_txn(Context& context, http::UnaryCall& call) {
  const std::shared_ptr<const TxnRequest> request = call.take<TxnRequest>();
  const auto fill = [&context, request](mvcc::Reader& reader, mvcc::ReadBudget& budget,
                                        TxnResponse* response) -> Status {
    TRY(apply::read_txn(reader, *request, budget, response));
    context.header.fill(response->mutable_header());
    return {};
  };
  serve_whole_read<TxnResponse>(context, call.info, apply::is_serializable(*request), std::move(call.reply), fill);
}

void txn(Context& context, http::UnaryCall call) {
  const auto& request = static_cast<const TxnRequest&>(*call.request);
  if (!apply::is_read_only(request)) return handle_write<TxnRequest, TxnResponse>(context, std::move(call));
  if (auto sound = apply::check_txn(request, context.limits.txn_ops_max); !sound) {
    return call.reply.send(::fail(sound.error()));
  }
  context.counters.txns.add();
  read_txn(context, call);
}

void compact(Context& context, http::UnaryCall call) {
  conclavepb::Entry command;
  command.set_allocated_compaction(call.take<CompactionRequest>().release());
  propose<CompactionResponse>(context, std::move(command), call);
}

}  // namespace

void add_kv(http::Router& router, Context& context) {
  const Routes routes{router, context, "/etcdserverpb.KV/"};
  routes.add<RangeRequest>("Range", {"/v3/kv/range"}, range);
  routes.add<PutRequest>("Put", {"/v3/kv/put"}, handle_write<PutRequest, PutResponse>);
  routes.add<DeleteRangeRequest>("DeleteRange", {"/v3/kv/deleterange"},
                                 handle_write<DeleteRangeRequest, DeleteRangeResponse>);
  routes.add<TxnRequest>("Txn", {"/v3/kv/txn"}, txn);
  routes.add<CompactionRequest>("Compact", {"/v3/kv/compaction"}, compact);
}

}  // namespace rpc
