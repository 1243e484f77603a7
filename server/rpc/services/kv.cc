// KV: range, put, delete, txn, compaction. Checks the shape; reads are answered here, writes go through the log.
#include <algorithm>
#include <cstddef>
#include <optional>
#include <thread>

#include "apply/read_txn.h"
#include "apply/shape.h"
#include "rpc/reads/range_pages.h"
#include "rpc/services/context.h"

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

Status check_size(const Context& context, const google::protobuf::Message& request) {
  if (request.ByteSizeLong() <= context.limits.request_bytes_max) return {};
  return ::fail(Code::kInvalidArgument, member::kErrorTooLarge);
}

// What ranges take is estimated from the average key, history and all. That may be wrong, but not by much: among so few
// keys a handful of large ones shows.
class SizeEstimate {
 public:
  explicit SizeEstimate(Context& context) : context_(context) {}

  bool is_small(const RangeRequest& request) {
    if (request.range_end().empty()) return true;
    if (!state_) state_ = context_.member.state();
    if (state_->keys > kSmallReadKeys) return false;
    if (request.count_only()) return true;
    int64_t keys = state_->keys;
    const int64_t each = state_->store.size_bytes / std::max<int64_t>(keys, 1);
    if (keys * each <= kSmallReadBytes) return true;
    if (request.limit() > 0 && std::min(request.limit(), keys) * each <= kSmallReadBytes) return true;
    RangeRequest count;
    count.set_key(request.key());
    count.set_range_end(request.range_end());
    count.set_revision(request.revision());
    count.set_count_only(true);
    RangeResponse counted;
    if (!context_.member.reader()->range(count, &counted)) return true;  // and will be refused again
    return counted.count() * each <= kSmallReadBytes;
  }

 private:
  Context& context_;
  std::optional<member::Member::State> state_;
};

bool is_small(SizeEstimate& estimate, const TxnRequest& request) {
  for (const auto* operations : {&request.success(), &request.failure()}) {
    for (const auto& operation : *operations) {
      if (operation.has_request_range() && !estimate.is_small(operation.request_range())) return false;
      if (operation.has_request_txn() && !is_small(estimate, operation.request_txn())) return false;
    }
  }
  return true;
}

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

class LargeTxn final : public LargeRead {
 public:
  LargeTxn(Context& context, std::shared_ptr<const TxnRequest> request)
      : context_(context), request_(std::move(request)) {}
  Result<bool> next(mvcc::Reader& reader, http::PartsEncoder& to) override {
    TxnResponse response;
    TRY(apply::read_txn(reader, *request_, &response));
    context_.header.fill(response.mutable_header());
    to.add(response);
    return true;
  }
  void restart() override {}
  bool whole() const override { return true; }

 private:
  Context& context_;
  const std::shared_ptr<const TxnRequest> request_;
};

// As with_reader(), for what may be large.
template <class Read, class Request>
void read_large(Context& context, bool serializable, std::shared_ptr<const Request> request, http::Reply reply,
                const ConnectionId& connection) {
  if (serializable || context.member.linearizable_now()) {
    return context.large->submit(std::make_unique<Read>(context, std::move(request)), std::move(reply), connection);
  }
  auto shared = std::make_shared<http::Reply>(std::move(reply));
  shared->mark_wait(true);
  context.member.linearize([&context, shared, connection, request = std::move(request)](Status status) mutable {
    shared->mark_wait(false);
    if (!status) return shared->send(::fail(std::move(status.error())));
    context.large->submit(std::make_unique<Read>(context, std::move(request)), std::move(*shared), connection);
  });
}

// Sends the response of a small read. A connection stops starting calls while its output is full, which bounds the
// responses made on its io thread. Reads that waited for a read index have all started by then, so they use the budget.
class SmallReadSender {
 public:
  SmallReadSender(Context& context, const http::CallInfo& info)
      : context_(context),
        connection_(info.peer),
        io_thread_(info.io_thread == http::kNoIoThread ? std::thread::id() : std::this_thread::get_id()) {}

  template <class Read, class Request>
  void send(const std::shared_ptr<const Request>& request, const http::Message& response, http::Reply reply) const {
    const bool waited = std::this_thread::get_id() != io_thread_;
    if (!waited || context_.large == nullptr || response.ByteSizeLong() <= kUnbudgetedBytes) {
      return reply.send_now(response);
    }
    context_.large->send_or_submit(response, std::make_unique<Read>(context_, request), std::move(reply), connection_);
  }

 private:
  static constexpr size_t kUnbudgetedBytes = 4096;

  Context& context_;
  ConnectionId connection_;
  std::thread::id io_thread_;
};

void range(Context& context, http::UnaryCall call) {
  auto request = call.take<RangeRequest>();
  if (auto sound = apply::check_range(*request); !sound) return call.reply.send(::fail(sound.error()));
  context.counters.ranges.add();
  const bool serializable = request->serializable();
  std::shared_ptr<const RangeRequest> shared = std::move(request);
  if (context.large != nullptr && !SizeEstimate(context).is_small(*shared)) {
    return read_large<LargeRange>(context, serializable, std::move(shared), std::move(call.reply), call.info.peer);
  }
  SmallReadSender sender(context, call.info);
  with_reader(
      context, call.info.io_thread, serializable, std::move(call.reply),
      [&context, shared = std::move(shared), sender = std::move(sender)](mvcc::Reader& reader, http::Reply reply) {
        alignas(std::max_align_t) char block[1024];  // holds a response with one key
        google::protobuf::Arena arena(block, sizeof block);
        auto& response = *static_cast<RangeResponse*>(RangeResponse::default_instance().New(&arena));
        if (auto read = reader.range(*shared, &response); !read) {
          return refuse_read(context, std::move(reply), read.error());
        }
        context.header.fill_at(reader.at().revision, response.mutable_header());
        sender.send<LargeRange>(shared, response, std::move(reply));
      });
}

void put(Context& context, http::UnaryCall call) {
  auto request = call.take<PutRequest>();
  if (auto sound = apply::check_put(*request); !sound) return call.reply.send(::fail(sound.error()));
  if (auto fits = check_size(context, *request); !fits) return call.reply.send(::fail(fits.error()));
  context.counters.puts.add();
  conclavepb::Entry command;
  command.set_allocated_put(request.release());
  propose<PutResponse>(context, std::move(command), call);
}

void delete_range(Context& context, http::UnaryCall call) {
  auto request = call.take<DeleteRangeRequest>();
  if (auto sound = apply::check_delete_range(*request); !sound) return call.reply.send(::fail(sound.error()));
  if (auto fits = check_size(context, *request); !fits) return call.reply.send(::fail(fits.error()));
  context.counters.deletes.add();
  conclavepb::Entry command;
  command.set_allocated_delete_range(request.release());
  propose<DeleteRangeResponse>(context, std::move(command), call);
}

void read_txn(Context& context, const http::CallInfo& info, std::shared_ptr<const TxnRequest> request,
              http::Reply reply) {
  if (SizeEstimate estimate(context); context.large != nullptr && !is_small(estimate, *request)) {
    const bool serializable = apply::is_serializable(*request);  // before the request is moved
    return read_large<LargeTxn>(context, serializable, std::move(request), std::move(reply), info.peer);
  }
  SmallReadSender sender(context, info);
  with_reader(context, info.io_thread, apply::is_serializable(*request), std::move(reply),
              [&context, request, sender = std::move(sender)](mvcc::Reader& reader, http::Reply answer) {
                TxnResponse response;
                if (auto read = apply::read_txn(reader, *request, &response); !read) {
                  return refuse_read(context, std::move(answer), read.error());
                }
                context.header.fill(response.mutable_header());
                sender.send<LargeTxn>(request, response, std::move(answer));
              });
}

void txn(Context& context, http::UnaryCall call) {
  auto request = call.take<TxnRequest>();
  if (auto sound = apply::check_txn(*request, context.limits.txn_ops_max); !sound) {
    return call.reply.send(::fail(sound.error()));
  }
  context.counters.txns.add();
  if (apply::is_read_only(*request)) {
    return read_txn(context, call.info, std::move(request), std::move(call.reply));
  }
  if (auto fits = check_size(context, *request); !fits) return call.reply.send(::fail(fits.error()));
  conclavepb::Entry command;
  command.set_allocated_txn(request.release());
  propose<TxnResponse>(context, std::move(command), call);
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
  routes.add<PutRequest>("Put", {"/v3/kv/put"}, put);
  routes.add<DeleteRangeRequest>("DeleteRange", {"/v3/kv/deleterange"}, delete_range);
  routes.add<TxnRequest>("Txn", {"/v3/kv/txn"}, txn);
  routes.add<CompactionRequest>("Compact", {"/v3/kv/compaction"}, compact);
}

}  // namespace rpc
