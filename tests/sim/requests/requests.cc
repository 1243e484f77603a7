#include "sim/requests/requests.h"

#include <algorithm>

#include "sim/records.h"

namespace sim {
namespace {

history::Answer answer_of(const etcdserverpb::RangeResponse& response) {
  history::Answer answer;
  for (const auto& kv : response.kvs()) answer.kvs.push_back(key_value_of(kv));
  return answer;
}
history::Answer answer_of(const etcdserverpb::PutResponse& response) {
  history::Answer answer;
  if (response.has_prev_kv()) answer.kvs.push_back(key_value_of(response.prev_kv()));
  return answer;
}
history::Answer answer_of(const etcdserverpb::DeleteRangeResponse& response) {
  history::Answer answer;
  for (const auto& kv : response.prev_kvs()) answer.kvs.push_back(key_value_of(kv));
  answer.deleted = response.deleted();
  return answer;
}
history::Answer answer_of(const etcdserverpb::ResponseOp& response) {
  if (response.has_response_put()) return answer_of(response.response_put());
  if (response.has_response_delete_range()) return answer_of(response.response_delete_range());
  return answer_of(response.response_range());
}

void fill(const history::Request& request, etcdserverpb::RangeRequest& out) {
  out.set_key(request.key);
  out.set_range_end(request.end);
  out.set_revision(request.revision);
}
void fill(const history::Request& request, etcdserverpb::PutRequest& out) {
  out.set_key(request.key);
  out.set_value(request.value);
  out.set_prev_kv(request.previous);
}
void fill(const history::Request& request, etcdserverpb::DeleteRangeRequest& out) {
  out.set_key(request.key);
  out.set_range_end(request.end);
  out.set_prev_kv(request.previous);
}
void fill(const history::Request& request, etcdserverpb::RequestOp& out) {
  if (request.kind == history::Request::Kind::kPut) return fill(request, *out.mutable_request_put());
  if (request.kind == history::Request::Kind::kDelete) return fill(request, *out.mutable_request_delete_range());
  fill(request, *out.mutable_request_range());
}

void fill(const history::Compare& compare, etcdserverpb::Compare& out) {
  using Out = etcdserverpb::Compare;
  constexpr Out::CompareResult kResults[] = {Out::EQUAL, Out::NOT_EQUAL, Out::LESS, Out::GREATER};  // by Relation
  out.set_key(compare.key);
  out.set_result(kResults[static_cast<size_t>(compare.relation)]);
  switch (compare.target) {
    case history::Compare::Target::kValue:
      out.set_target(Out::VALUE);
      return out.set_value(compare.value);
    case history::Compare::Target::kModRevision:
      out.set_target(Out::MOD);
      return out.set_mod_revision(compare.number);
    case history::Compare::Target::kCreateRevision:
      out.set_target(Out::CREATE);
      return out.set_create_revision(compare.number);
    case history::Compare::Target::kVersion:
      out.set_target(Out::VERSION);
      return out.set_version(compare.number);
  }
}

void fill_branch(const std::vector<history::Request>& requests, bool serializable, SeededRandom& random,
                 google::protobuf::RepeatedPtrField<etcdserverpb::RequestOp>& branch) {
  if (random.below(10) == 0) branch.Add()->mutable_request_txn();
  for (const history::Request& request : requests) {
    etcdserverpb::RequestOp* op = branch.Add();
    if (random.below(6) == 0) op = op->mutable_request_txn()->add_success();
    fill(request, *op);
    // The first request alone must make the whole transaction linearizable.
    const bool mixed = &request != &requests.front() && random.below(2) == 0;
    if (op->has_request_range()) op->mutable_request_range()->set_serializable(serializable || mixed);
  }
}

void flatten(const etcdserverpb::TxnResponse& response, history::Operation& operation) {
  operation.succeeded = operation.succeeded && response.succeeded();
  for (const auto& part : response.responses()) {
    if (part.has_response_txn()) {
      flatten(part.response_txn(), operation);
    } else {
      operation.answers.push_back(answer_of(part));
    }
  }
}

}  // namespace

etcdserverpb::RangeRequest range_of(const history::Operation& operation) {
  etcdserverpb::RangeRequest request;
  fill(operation.success.at(0), request);
  return request;
}

conclavepb::Entry command_of(const history::Operation& operation) {
  conclavepb::Entry command;
  const history::Request& request = operation.success.at(0);
  if (request.kind == history::Request::Kind::kPut) {
    fill(request, *command.mutable_put());
  } else {
    fill(request, *command.mutable_delete_range());
  }
  return command;
}

// "if a and b then S else F" equals "if a then (if b then S else F) else F".
etcdserverpb::TxnRequest txn_of(const history::Operation& operation, SeededRandom& random) {
  etcdserverpb::TxnRequest request;
  etcdserverpb::TxnRequest* level = &request;
  for (const history::Compare& compare : operation.compares) {
    if (random.below(4) == 0) {
      fill_branch(operation.failure, operation.serializable, random, *level->mutable_failure());
      level = level->add_success()->mutable_request_txn();
    }
    fill(compare, *level->add_compare());
  }
  fill_branch(operation.success, operation.serializable, random, *level->mutable_success());
  fill_branch(operation.failure, operation.serializable, random, *level->mutable_failure());
  return request;
}

bool record_response(const google::protobuf::Message& response, history::Operation& operation) {
  if (const auto* put = dynamic_cast<const etcdserverpb::PutResponse*>(&response)) {
    operation.revision = put->header().revision();
    operation.answers.push_back(answer_of(*put));
  } else if (const auto* erased = dynamic_cast<const etcdserverpb::DeleteRangeResponse*>(&response)) {
    operation.revision = erased->header().revision();
    operation.answers.push_back(answer_of(*erased));
  } else if (const auto* range = dynamic_cast<const etcdserverpb::RangeResponse*>(&response)) {
    operation.revision = range->header().revision();
    operation.answers.push_back(answer_of(*range));
  } else if (const auto* txn = dynamic_cast<const etcdserverpb::TxnResponse*>(&response)) {
    operation.revision = txn->header().revision();
    flatten(*txn, operation);
  } else {
    return false;
  }
  return operation.answers.size() == operation.taken().size();
}

void TxnCounts::count(const history::Operation& operation, const etcdserverpb::TxnRequest& request) {
  const auto has_txn = [](const auto& branch) {
    return std::any_of(branch.begin(), branch.end(), [](const auto& op) { return op.has_request_txn(); });
  };
  ++all;
  nested += has_txn(request.success()) || has_txn(request.failure());
  if (operation.success.empty() && operation.failure.empty()) {
    ++(operation.compares.empty() ? empty : compare_only);
  } else {
    read_only += !may_write(operation);
  }
}

TxnCounts& TxnCounts::operator+=(const TxnCounts& other) {
  all += other.all;
  empty += other.empty;
  compare_only += other.compare_only;
  read_only += other.read_only;
  nested += other.nested;
  return *this;
}

}  // namespace sim
