// The WriteProtocol for a cluster with exactly-once writes, which leaves repeats and late requests to OnceCall.
#include <utility>

#include "client/calls/kv_tasks.h"
#include "client/calls/waits.h"
#include "lock/write_protocol.h"

namespace conclave::inline v1::internal {

namespace {

Task<Result<Committed>> commit_directly(Core& core, const Txn& txn, const Limit& limit) {
  return commit_txn(core, txn, Effect::kOnce, limit, Purpose::kRecipe);
}

class DirectWriter final : public FencedWriter {
 public:
  using FencedWriter::FencedWriter;

  Task<Result<TxnResult>> commit(const Txn& txn, Limit limit) override {
    return send_fenced(txn, std::move(limit), Purpose::kRecipe);
  }

  Task<Status> proclaim(const std::string& value, Limit limit) override {
    const Turn turn = turns_.enter("");
    Status ready = co_await await_turn(turn, limit);
    if (!ready) co_return ready;
    const Txn txn = Txn().then(op::put(first_.key, value, {.lease = session_->lease()}));
    auto result = co_await commit(txn, limit);
    co_return result ? Status() : fail(std::move(result.error()));
  }

  Task<Result<Final>> commit_final(const Txn& txn, Limit limit) override {
    if (!session_->held()) co_return fail(session_->loss_error());
    Txn request = fenced(Txn());
    request.then(op::txn(txn));
    for (const LockKey& key : keys_) request.then(op::del(key.key));
    if (proof_.has_marker()) request.then(op::del(first_.marker));
    auto sent = co_await commit_directly(session_->core(), request, limit);
    if (!sent && addition_may_cause(sent.error())) co_return co_await commit_only(txn, limit);
    if (!sent) co_return fail(std::move(sent.error()));
    auto result = sent->result.succeeded ? nested_result(std::move(sent->result)) : fail(key_gone_);
    if (!result) co_return fail(std::move(result.error()));
    co_return Final(std::move(*result), true);
  }

  bool may_leave_witness(const Txn& /*unused*/) const override { return false; }
};

class DirectProtocol final : public WriteProtocol {
 public:
  Task<Result<Changed>> change(Core& core, const Change& change, Limit limit) const override {
    Txn txn = txn_of(change);
    if (change.receipt == change.key) txn.then(op::put(change.key, ""));
    auto sent = co_await commit_directly(core, txn, limit);
    if (!sent) co_return fail(std::move(sent.error()));
    Changed changed{.done = sent->result.succeeded, .result = std::move(sent->result)};
    co_return changed;
  }

  Task<Status> push(Core& core, const QueueItem& item, Limit limit) const override {
    auto put = put_request(core.keys(), item.key(), item.value, PutOptions());
    auto stored = co_await send_request(core, std::move(put), Purpose::kRecipe, limit);
    co_return stored ? Status() : fail(std::move(stored.error()));
  }

  Task<Status> create(Core& core, const std::string& key, LeaseId lease, Limit limit) const override {
    const Txn txn = Txn().when(compare::missing(key)).then(op::put(key, "", {.lease = lease}));
    auto sent = co_await commit_directly(core, txn, limit);
    if (!sent) co_return fail(std::move(sent.error()));
    co_return sent->result.succeeded ? Status() : fail(already_held(key, Outcome::kNothingHappened));
  }

  Task<Result<TxnResult>> create_once(Hold& own, const Txn& txn, Limit limit) const override {
    return own.run(txn, std::move(limit));
  }

  std::unique_ptr<FencedWriter> writer(const Holds& holds) const override {
    return std::make_unique<DirectWriter>(holds);
  }
};

}  // namespace

const WriteProtocol& direct_protocol() {
  static const auto* const protocol = new DirectProtocol();  // clients may outlive static objects
  return *protocol;
}

}  // namespace conclave::inline v1::internal
