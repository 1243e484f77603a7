#include "apply/once.h"

#include <memory>
#include <utility>

#include "apply/shape.h"

namespace apply {
namespace {

using conclavepb::ClientChange;
using conclavepb::Entry;
using conclavepb::WriteResponse;

constexpr const char* kErrorTooManyUnfinished = "etcdserver: too many requests";  // the text that clients retry on

void copy_outcome(const etcdserverpb::PutResponse& from, etcdserverpb::PutResponse& to) {
  *to.mutable_header() = from.header();
}

void copy_outcome(const etcdserverpb::DeleteRangeResponse& from, etcdserverpb::DeleteRangeResponse& to) {
  *to.mutable_header() = from.header();
  to.set_deleted(from.deleted());
}

void copy_outcome(const etcdserverpb::TxnResponse& from, etcdserverpb::TxnResponse& to) {
  *to.mutable_header() = from.header();
  to.set_succeeded(from.succeeded());
  for (const etcdserverpb::ResponseOp& part : from.responses()) {
    etcdserverpb::ResponseOp& copy = *to.add_responses();
    if (part.has_response_range()) *copy.mutable_response_range()->mutable_header() = part.response_range().header();
    if (part.has_response_put()) copy_outcome(part.response_put(), *copy.mutable_response_put());
    if (part.has_response_txn()) copy_outcome(part.response_txn(), *copy.mutable_response_txn());
    if (part.has_response_delete_range()) {
      copy_outcome(part.response_delete_range(), *copy.mutable_response_delete_range());
    }
  }
}

// The revisions, branches and counts, which every member computes whether or not it reads the values.
std::unique_ptr<WriteResponse> outcome_of(const WriteResponse& from) {
  auto to = std::make_unique<WriteResponse>();
  to->set_incomplete(true);
  if (from.has_response_put()) copy_outcome(from.response_put(), *to->mutable_response_put());
  if (from.has_response_txn()) copy_outcome(from.response_txn(), *to->mutable_response_txn());
  if (from.has_response_delete_range()) {
    copy_outcome(from.response_delete_range(), *to->mutable_response_delete_range());
  }
  return to;
}

std::unique_ptr<WriteResponse> enclose(const Entry& entry, Message message) {
  auto response = std::make_unique<WriteResponse>();
  auto* inner = message.release();
  if (entry.has_put()) {
    response->set_allocated_response_put(static_cast<etcdserverpb::PutResponse*>(inner));
  } else if (entry.has_delete_range()) {
    response->set_allocated_response_delete_range(static_cast<etcdserverpb::DeleteRangeResponse*>(inner));
  } else if (entry.has_txn()) {
    response->set_allocated_response_txn(static_cast<etcdserverpb::TxnResponse*>(inner));
  } else if (entry.has_lease_grant()) {
    response->set_allocated_response_lease_grant(static_cast<etcdserverpb::LeaseGrantResponse*>(inner));
  } else {
    response->set_allocated_response_lease_revoke(static_cast<etcdserverpb::LeaseRevokeResponse*>(inner));
  }
  return response;
}

int64_t revision_of(const WriteResponse& response, int64_t if_not_applied) {
  switch (response.response_case()) {
    case WriteResponse::kResponsePut:
      return response.response_put().header().revision();
    case WriteResponse::kResponseDeleteRange:
      return response.response_delete_range().header().revision();
    case WriteResponse::kResponseTxn:
      return response.response_txn().header().revision();
    case WriteResponse::kResponseLeaseGrant:
      return response.response_lease_grant().header().revision();
    case WriteResponse::kResponseLeaseRevoke:
      return response.response_lease_revoke().header().revision();
    case WriteResponse::RESPONSE_NOT_SET:
      break;
  }
  return if_not_applied;
}

// One entry about one write of a client.
class IdentifiedWrite {
 public:
  IdentifiedWrite(Batch& batch, const Entry& entry, uint64_t index) : batch_(batch), entry_(entry), index_(index) {}

  // Calls decide() if the write's number is not below the floor of a known client.
  template <class Decide>
  Result<Reply> with_client(const Decide& decide) {
    if (Status valid = once::check_identity(identity()); !valid) return refuse(valid.error());
    const auto id = once::decode_client_id(identity().client());
    client_ = id ? batch_.clients.find(*id) : nullptr;
    if (!id || client_ == nullptr || (batch_.auth->enabled() && client_->stored().user() != entry_.user())) {
      return refuse(Code::kFailedPrecondition, once::kErrorUnknownClient);
    }
    client_->advance(identity(), index_);
    Result<Reply> reply = Reply{};
    if (identity().sequence() < client_->stored().floor()) {
      reply = refuse(Code::kOutOfRange, once::kErrorBelowFloor);
    } else {
      reply = decide();
    }
    batch_.clients.changed(*id);
    return reply;
  }

  Result<Reply> apply(Context& context, const std::function<Result<Reply>()>& execute) {
    if (const auto* result = client_->result(identity().sequence())) return repeat(*result);
    if (client_->bytes() > once::kClientBytesMax && identity().sequence() > client_->stored().floor()) {
      return refuse(Code::kResourceExhausted, kErrorTooManyUnfinished);
    }
    context.storable_bytes = client_->bytes() < once::kValuesStoredBelow ? once::kStoredValueBytesMax : 0;
    TRY_ASSIGN(Reply reply, execute());
    if (!reply.response) {
      client_->bar(identity().sequence());  // the error is not stored, so that its text is no part of the format
      return reply;
    }
    auto response = enclose(entry_, std::move(*reply.response));
    auto outcome = context.stores_values() ? nullptr : outcome_of(*response);
    client_->record(identity().sequence(), entry_.request_checksum(),
                    (outcome ? outcome : response)->SerializeAsString());
    if (!context.answer_wanted) return Reply{};
    return respond(std::move(outcome && context.response.exceeded() ? outcome : response));
  }

  Result<Reply> abandon() {
    const auto* result = client_->result(identity().sequence());
    if (result != nullptr && !result->response().empty()) return respond_from(*result);
    if (result == nullptr) client_->bar(identity().sequence());
    return respond(std::make_unique<WriteResponse>());
  }

  Result<Reply> refuse_for_space() {
    if (const auto* result = client_->result(identity().sequence())) return repeat(*result);
    client_->bar(identity().sequence());
    return refuse(Code::kResourceExhausted, kErrorNoSpace);
  }

 private:
  const conclavepb::WriteIdentity& identity() const { return entry_.identity(); }

  Result<Reply> repeat(const conclavepb::StoredResult& result) {
    if (result.response().empty()) return refuse(Code::kAborted, once::kErrorBarred);
    if (result.checksum() != entry_.request_checksum()) return refuse(Code::kInvalidArgument, once::kErrorNumberReused);
    ++batch_.repeats;
    return respond_from(result);
  }

  Result<Reply> respond_from(const conclavepb::StoredResult& result) const {
    auto response = std::make_unique<WriteResponse>();
    batch_.read_bytes += std::ssize(result.response());
    if (!parse_nested(result.response(), response.get())) {
      return ::fail(Code::kDataLoss, "cannot decode the stored result of a write");
    }
    response->set_repeated(true);
    return respond(std::move(response));
  }

  Reply respond(std::unique_ptr<WriteResponse> response) const {
    response->mutable_header()->set_revision(revision_of(*response, batch_.writer.revision()));
    response->mutable_identity()->set_client(identity().client());
    response->mutable_identity()->set_sequence(identity().sequence());
    return Reply{.response = std::move(response)};
  }

  Batch& batch_;
  const Entry& entry_;
  const uint64_t index_;
  once::Client* client_ = nullptr;
};

Reply register_client(Batch& batch, const Entry& entry, uint64_t index) {
  const once::ClientId id{static_cast<int64_t>(index), entry.client_change().random()};
  batch.clients.add(id, batch.auth->enabled() ? entry.user() : "");
  auto response = std::make_unique<conclavepb::RegisterResponse>();
  response->mutable_header()->set_revision(batch.writer.revision());
  response->set_client(once::encode(id));
  return Reply{.response = std::move(response)};
}

}  // namespace

Result<Reply> change_clients(Batch& batch, const Entry& entry, uint64_t index) {
  const ClientChange::Kind kind = entry.client_change().kind();
  if (kind == ClientChange::ENABLE) {
    batch.clients.enable();
    return Reply{};
  }
  if (!batch.clients.enabled()) return refuse(Code::kFailedPrecondition, once::kErrorUnknownClient);
  IdentifiedWrite write(batch, entry, index);
  switch (kind) {
    case ClientChange::REGISTER:
      return register_client(batch, entry, index);
    case ClientChange::ABANDON:
      return write.with_client([&] { return write.abandon(); });
    case ClientChange::REFUSE_FOR_SPACE:
      return write.with_client([&] { return write.refuse_for_space(); });
    case ClientChange::END_ALL:
      batch.clients.remove_all_clients();
      return Reply{};
    default:
      return refuse(Code::kInvalidArgument, kErrorNoCommand);
  }
}

Result<Reply> execute_once(Batch& batch, const Entry& entry, uint64_t index, Context& context,
                           const std::function<Result<Reply>()>& execute) {
  if (!entry.has_put() && !entry.has_delete_range() && !entry.has_txn() && !entry.has_lease_grant() &&
      !entry.has_lease_revoke()) {
    return refuse(Code::kInvalidArgument, kErrorNoCommand);
  }
  IdentifiedWrite write(batch, entry, index);
  return write.with_client([&] { return write.apply(context, execute); });
}

}  // namespace apply
