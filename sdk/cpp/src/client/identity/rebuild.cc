#include "client/identity/rebuild.h"

#include <algorithm>
#include <string_view>
#include <utility>
#include <variant>
#include <vector>

#include "client/identity/txn_history.h"
#include "codec/codec.h"

namespace conclave::inline v1::internal {

bool changed_keys(const OpResult& outcome) {
  if (const TxnResult* txn = outcome.txn()) return std::ranges::any_of(txn->results, changed_keys);
  return outcome.put() != nullptr || (outcome.del() != nullptr && outcome.del()->deleted > 0);
}

namespace {

[[noreturn]] void throw_misfit() {
  throw Exception({.code = Code::kInternal, .message = "the stored outcome does not fit the transaction"});
}

template <class Typed>
Typed& outcome_as(OpResult& outcome) {
  auto* typed = std::get_if<Typed>(&outcome.value);
  if (typed == nullptr) throw_misfit();
  return *typed;
}

void announce_writes(const Json& txn, TxnHistory& history) {
  for (const char* branch : {"success", "failure"}) {
    for (const Json& operation : txn[branch].items()) {
      for (const char* write : {"request_put", "request_delete_range"}) {
        if (operation.has(write)) history.may_write(decode_range_request(operation[write]));
      }
      announce_writes(operation["request_txn"], history);
    }
  }
}

// Works on the keys as they were sent, with the client's prefix. A failed read throws Exception.
class ValueBuilder {
 public:
  ValueBuilder(TxnHistory history, const SendRequest& send) : send_(send), history_(std::move(history)) {}

  Task<void> build(std::string_view operation, const Json& request, OpResult& outcome) {
    if (operation == "txn") {
      co_await build_txn(request, outcome_as<TxnResult>(outcome));
      co_return;
    }
    const RangeOptions keys = decode_range_request(request);
    RangeResult found;
    if (operation == "range" || request["prev_kv"].boolean()) found = co_await history_.range(keys, read_);
    if (operation == "range") {
      auto& range = outcome_as<RangeResult>(outcome);
      found.revision = range.revision;
      range = std::move(found);
      co_return;
    }
    if (operation == "put") {
      if (!found.kvs.empty()) outcome_as<PutResult>(outcome).previous = std::move(found.kvs.front());
      put_keys_.push_back(keys.key);
    } else {
      outcome_as<DeleteResult>(outcome).previous = std::move(found.kvs);
      check_no_put_deleted(keys);
    }
    history_.wrote(keys);
  }

 private:
  // Nested transactions may put a key and then delete it. No revision has that value, which operations between the two
  // have seen.
  void check_no_put_deleted(const RangeOptions& deleted) const {
    TxnHistory only_this(Revision{}, Revision{});
    only_this.wrote(deleted);
    for (const std::string& key : put_keys_) {
      if (only_this.written({.key = key}))
        throw Exception({.code = Code::kFailedPrecondition, .message = "it deleted a key that it had put"});
    }
  }

  Task<void> build_txn(const Json& request, TxnResult& outcome) {
    constexpr std::string_view kPrefix = "request_";
    const Json::Array& operations = request[outcome.succeeded ? "success" : "failure"].items();
    if (outcome.results.size() != operations.size()) throw_misfit();
    for (std::size_t i = 0; i < operations.size(); ++i) {
      const auto& field = operations[i].members().at(0);
      const std::string operation = field.first.substr(kPrefix.size());
      co_await build(operation, field.second, outcome.results[i]);
    }
  }

  Task<RangeResult> read(const RangeOptions& options) const {
    Request request = range_request(keys_, options).or_throw();
    auto reply = co_await send_(std::move(request));
    if (!reply) throw Exception(std::move(reply.error()));
    co_return take_range(*reply, keys_);
  }

  const KeySpace keys_;
  const SendRequest& send_;
  const TxnHistory::Read read_ = [this](const RangeOptions& options) { return read(options); };
  TxnHistory history_;
  std::vector<std::string> put_keys_;
};

}  // namespace

// Keeping the operations for this rare case would cost every write a copy, so they are parsed from the request.
Task<Status> rebuild_values(const Request& write, Response& outcome, const SendRequest& send) {
  const auto request = Json::parse(write.body);
  if (!request) co_return fail(request.error());
  const Revision after = outcome.header.revision;
  const Revision before{number(after) - (changed_keys(outcome.result) ? 1 : 0)};
  try {
    TxnHistory history(before, after);
    announce_writes(*request, history);
    ValueBuilder builder(std::move(history), send);
    co_await builder.build(write.method.operation, *request, outcome.result);
    co_return Status();
  } catch (const Exception& failed) {
    co_return fail(failed.error());
  }
}

}  // namespace conclave::inline v1::internal
