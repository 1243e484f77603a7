// The WriteProtocol for clusters without exactly-once writes.
#include <optional>
#include <utility>

#include "client/calls/kv_tasks.h"
#include "fallback/marked_writer.h"
#include "fallback/queue_push.h"
#include "fallback/receipts.h"
#include "lock/write_protocol.h"
#include "runtime/random.h"

namespace conclave::inline v1::internal {

namespace {

class FallbackProtocol final : public WriteProtocol {
 public:
  Task<Result<Changed>> change(Core& core, const Change& change, Limit limit) const override {
    return change_with_receipt(core, change, std::move(limit));
  }

  Task<Status> push(Core& core, const QueueItem& item, Limit limit) const override {
    return push_with_receipt(core, item, std::move(limit));
  }

  // The random value tells our own key from another client's when the first response is lost.
  Task<Status> create(Core& core, const std::string& key, LeaseId lease, Limit limit) const override {
    constexpr std::size_t kMarkDigits = 16;
    const std::string mark = random_hex(kMarkDigits);
    Txn txn;
    txn.when(compare::missing(key)).then(op::put(key, mark, {.lease = lease})).otherwise(op::get(key));
    auto done = co_await commit_repeatable(core, txn, limit);
    if (!done) co_return fail(std::move(done.error()));
    if (done->result.succeeded || key_in(done->result, 0).value == mark) co_return Status();
    // An earlier attempt may have created the key before another client deleted it, or may still arrive.
    co_return fail(already_held(key, done->uncertain ? Outcome::kMayHaveHappened : Outcome::kNothingHappened));
  }

  // The first copy uses up a spare marker's version. If another request has done so, `txn` takes its second branch.
  Task<Result<TxnResult>> create_once(Hold& own, const Txn& txn, Limit limit) const override {
    SpareMarker marker(own.session());
    if (!marker) co_return co_await own.run(txn, limit);
    Txn marked = txn;
    marked.when(compare::version(marker->key) == marker->version)
        .then(op::put(marker->key, "", {.lease = own.session().lease()}))
        .otherwise(op::get(marker->key));
    auto result = co_await own.run(marked, limit);
    marker->settled = result && result->succeeded;
    marker->unanswered = true;  // run() does not tell
    if (marker->settled) {
      ++marker->version;
    } else if (result) {
      marker->refused_at(key_in(*result, txn.otherwise_ops().size()).version);
    } else if (result.error().detail.cause == ErrorCause::kRoleLacksAccess) {
      result = co_await own.run(txn, limit);
      if (result) report_denied_markers(own.session().core());
    }
    co_return result;
  }

  std::unique_ptr<FencedWriter> writer(const Holds& holds) const override {
    return std::make_unique<MarkedWriter>(holds);
  }
};

}  // namespace

const WriteProtocol& fallback_protocol() {
  static const auto* const protocol = new FallbackProtocol();  // clients may outlive static objects
  return *protocol;
}

}  // namespace conclave::inline v1::internal
