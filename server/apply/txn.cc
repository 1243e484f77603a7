#include "apply/txn.h"

#include <limits>
#include <map>
#include <utility>

#include "apply/shape.h"

namespace apply {
namespace {

using etcdserverpb::DeleteRangeRequest;
using etcdserverpb::DeleteRangeResponse;
using etcdserverpb::PutRequest;
using etcdserverpb::PutResponse;
using etcdserverpb::RequestOp;
using etcdserverpb::TxnRequest;
using etcdserverpb::TxnResponse;

static_assert(kChangesMax == 1048575, "as the error text says");

// The lease of a key as it is now; nullopt: there is no such key.
std::optional<int64_t> lease_of(mvcc::Writer& writer, std::string_view key) {
  std::optional<int64_t> lease;
  writer.heads(key, {}, [&](const mvcc::Writer::Head& head) {
    lease = head.lease;
    return false;
  });
  return lease;
}

// What a request would change at most, counted while it is validated.
struct Tally {
  int64_t changes = 0;
  std::map<int64_t, int64_t> attached;  // keys that are new to a lease
};

Status validate_put(Context& context, const PutRequest& request, Tally* tally) {
  if (request.lease() != 0) {
    if (!context.leases.find(request.lease())) return ::fail(Code::kNotFound, lease::kErrorNotFound);
    const auto held = static_cast<int64_t>(context.leases.key_count(request.lease()));
    const int64_t attached = ++tally->attached[request.lease()];
    if (held + attached > kChangesMax && !context.leases.holds(request.lease(), request.key())) {
      return ::fail(Code::kResourceExhausted, kErrorLeaseFull);
    }
  }
  if ((request.ignore_value() || request.ignore_lease()) && !lease_of(context.writer, request.key())) {
    return ::fail(Code::kInvalidArgument, kErrorKeyNotFound);
  }
  tally->changes += 2;  // inside a transaction a later nested delete may take it away again
  return {};
}

void validate_delete(Context& context, const DeleteRangeRequest& request, Tally* tally) {
  tally->changes +=
      request.range_end().empty() ? 1 : context.writer.count(request.key(), request.range_end(), kChangesMax + 1);
}

Status validate_branch(Context& context, const TxnRequest& request, Path::const_iterator& path, Tally* tally) {
  const bool succeeded = *path++;
  for (const RequestOp& operation : succeeded ? request.success() : request.failure()) {
    switch (operation.request_case()) {
      case RequestOp::kRequestRange:
        TRY(check_revision(operation.request_range(), context.writer.revision(), context.writer.compacted()));
        break;
      case RequestOp::kRequestPut:
        TRY(validate_put(context, operation.request_put(), tally));
        break;
      case RequestOp::kRequestDeleteRange:
        validate_delete(context, operation.request_delete_range(), tally);
        break;
      case RequestOp::kRequestTxn:
        TRY(validate_branch(context, operation.request_txn(), path, tally));
        break;
      case RequestOp::REQUEST_NOT_SET:
        break;
    }
  }
  if (tally->changes > kChangesMax) return ::fail(Code::kInvalidArgument, mvcc::kErrorTooManyChanges);
  return {};
}

bool builds_response(const Context& context) { return context.answer_wanted && !context.response.exceeded(); }

// Charges all keys of the range, whatever the request's limit and filters, so that this also bounds the work of reading
// it. Stops at the first key that does not fit.
Status charge_storable(Context& context, const etcdserverpb::RangeRequest& request) {
  constexpr int64_t kRangeBytes = 16;
  constexpr int64_t kKeyBytes = 32;
  if (!context.stores_values()) return {};
  int64_t left = request.revision() == 0 ? context.storable_bytes.value_or(0) - kRangeBytes : -1;
  const bool reads_values =
      (!request.keys_only() && !request.count_only()) || request.sort_target() == etcdserverpb::RangeRequest::VALUE;
  WriterView view(context.writer, context.compares);
  Result<mvcc::KeyValuePtr> kv = mvcc::KeyValuePtr();
  const auto charge = [&](const View::Head& head) {
    if (reads_values) kv = view.get(head.key);
    left -= kKeyBytes + std::ssize(head.key) + (kv && *kv ? std::ssize((*kv)->value) : 0);
    return kv && left >= 0;
  };
  if (left >= 0) TRY(view.heads(request.key(), request.range_end(), std::ref(charge)));
  context.storable_bytes = left;
  return kv ? Status() : ::fail(kv.error());
}

Status read_for_response(Context& context, const etcdserverpb::RangeRequest& request,
                         etcdserverpb::RangeResponse* response) {
  TRY(charge_storable(context, request));
  if (context.stores_values()) return context.writer.range(request, context.compares, response);
  if (!builds_response(context)) return {};
  Status read = context.writer.range(request, context.response, response);
  return context.response.exceeded() ? Status() : read;
}

Result<bool> reads_previous(Context& context, const PutRequest& request) {
  if (!request.prev_kv()) return false;
  etcdserverpb::RangeRequest previous;
  previous.set_key(request.key());
  TRY(charge_storable(context, previous));
  return context.stores_values() || builds_response(context);
}

// The reply to a request that was executed. With an identity, its outcome is needed even if the values do not fit.
template <class Response>
Reply reply_with(const Context& context, std::unique_ptr<Response> response) {
  if (!context.response.exceeded() || context.storable_bytes) {
    return Reply{.response = std::move(response), .when_compacted = -1};
  }
  if (context.writer.writes_in_revision() == 0) return refuse(context.response.check().error());
  return refuse(applied_without_response(*response, context.response.cause()));
}

Status execute_put(Context& context, const PutRequest& request, PutResponse* response) {
  std::string_view value = request.value();
  int64_t lease = request.lease();
  int64_t lease_before = 0;
  mvcc::KeyValuePtr kept;  // holds what `value` points to
  if (request.ignore_value()) {
    TRY_ASSIGN(kept, context.writer.get(request.key()));
    if (!kept) return ::fail(Code::kInternal, "apply: a put that keeps a value lost it after it was validated");
    value = kept->value;
    lease_before = kept->lease;
  } else if (request.ignore_lease() || context.leases.size() > 0) {
    lease_before = lease_of(context.writer, request.key()).value_or(0);
  }
  if (request.ignore_lease()) lease = lease_before;
  TRY_ASSIGN(const bool with_previous, reads_previous(context, request));
  TRY_ASSIGN(auto previous, context.writer.put(request.key(), value, lease, with_previous));
  if (lease != lease_before) {
    if (lease_before != 0) context.leases.detach(lease_before, request.key());
    if (lease != 0) context.leases.attach(lease, request.key());
  }
  if (previous) {
    const int64_t bytes = std::ssize(previous->key) + std::ssize(previous->value);
    context.response.read(mvcc::ReadBudget::kStoreRowBytes + bytes);
    context.response.hold(mvcc::ReadBudget::kHeldKeyBytes + bytes);
    mvcc::fill(*previous, response->mutable_prev_kv());
  }
  response->mutable_header()->set_revision(context.writer.revision());
  return {};
}

Status execute_delete(Context& context, const DeleteRangeRequest& request, DeleteRangeResponse* response) {
  if (request.prev_kv()) {
    etcdserverpb::RangeRequest range;
    range.set_key(request.key());
    range.set_range_end(request.range_end());
    etcdserverpb::RangeResponse previous;
    TRY(read_for_response(context, range, &previous));
    response->mutable_prev_kvs()->Swap(previous.mutable_kvs());
  }
  TRY_ASSIGN(int64_t deleted,
             context.writer.erase(request.key(), request.range_end(), [&](std::string_view key, int64_t lease) {
               if (lease != 0) context.leases.detach(lease, key);
             }));
  response->set_deleted(deleted);
  response->mutable_header()->set_revision(context.writer.revision());
  return {};
}

// Everything is validated: an error here is a fault of the store.
Status execute_branch(Context& context, const TxnRequest& request, Path::const_iterator& path, TxnResponse* response) {
  const bool succeeded = *path++;
  response->set_succeeded(succeeded);
  for (const RequestOp& operation : succeeded ? request.success() : request.failure()) {
    auto* part = response->add_responses();
    switch (operation.request_case()) {
      case RequestOp::kRequestRange:
        TRY(read_for_response(context, operation.request_range(), part->mutable_response_range()));
        part->mutable_response_range()->mutable_header()->set_revision(context.writer.revision());
        break;
      case RequestOp::kRequestPut:
        TRY(execute_put(context, operation.request_put(), part->mutable_response_put()));
        break;
      case RequestOp::kRequestDeleteRange:
        TRY(execute_delete(context, operation.request_delete_range(), part->mutable_response_delete_range()));
        break;
      case RequestOp::kRequestTxn:
        part->mutable_response_txn()->mutable_header();  // there, but empty: as etcd's
        TRY(execute_branch(context, operation.request_txn(), path, part->mutable_response_txn()));
        break;
      case RequestOp::REQUEST_NOT_SET:
        break;
    }
  }
  return {};
}

}  // namespace

Status check_revision(const etcdserverpb::RangeRequest& request, int64_t revision, int64_t compacted) {
  if (request.revision() == 0) return {};
  if (request.revision() > revision) return ::fail(Code::kOutOfRange, mvcc::kErrorFutureRevision);
  if (request.revision() < compacted) return ::fail(mvcc::compacted_error());
  return {};
}

Result<Reply> put(Context& context, const PutRequest& request) {
  if (Status fine = check_put(request); !fine) return refuse(fine.error());
  Tally tally;
  if (Status fine = validate_put(context, request, &tally); !fine) return refuse(fine.error());
  auto response = std::make_unique<PutResponse>();
  TRY(execute_put(context, request, response.get()));
  return reply_with(context, std::move(response));
}

Result<Reply> delete_range(Context& context, const DeleteRangeRequest& request) {
  if (Status fine = check_delete_range(request); !fine) return refuse(fine.error());
  Tally tally;
  validate_delete(context, request, &tally);
  if (tally.changes > kChangesMax) return refuse(Code::kInvalidArgument, mvcc::kErrorTooManyChanges);
  auto response = std::make_unique<DeleteRangeResponse>();
  TRY(execute_delete(context, request, response.get()));
  return reply_with(context, std::move(response));
}

Result<Reply> txn(Context& context, const TxnRequest& request) {
  // The number of operations is a limit of the proposing server, not one of the state.
  if (Status fine = check_txn(request, std::numeric_limits<int>::max()); !fine) return refuse(fine.error());
  WriterView view(context.writer, context.compares);
  TRY_ASSIGN(const Path path, choose_path(view, request));
  Tally tally;
  auto position = path.begin();
  if (Status fine = validate_branch(context, request, position, &tally); !fine) return refuse(fine.error());
  auto response = std::make_unique<TxnResponse>();
  position = path.begin();
  TRY(execute_branch(context, request, position, response.get()));
  response->mutable_header()->set_revision(context.writer.revision());
  return reply_with(context, std::move(response));
}

Status erase_keys(Context& context, const std::vector<Bytes>& keys) {
  for (const Bytes& key : keys) TRY(context.writer.erase(key, {}, [](std::string_view, int64_t) {}));
  return {};
}

}  // namespace apply
