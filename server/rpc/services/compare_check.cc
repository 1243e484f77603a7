#include "rpc/services/compare_check.h"

#include <utility>

#include "apply/read_txn.h"
#include "rpc/services/serve_read.h"

namespace rpc {
namespace {

// Receives the result of the check from the threads for large reads, in place of a client.
class CheckedCall final : public http::ReplyTarget {
 public:
  CheckedCall(http::UnaryCall call, std::function<void(http::UnaryCall&)> proceed)
      : call_(std::move(call)), proceed_(std::move(proceed)) {}

  void answer(uint64_t, http::Answer error) override { call_.reply.send(std::move(error)); }
  void answer_now(uint64_t, const http::Message&) override { proceed_(call_); }
  void answer_part(uint64_t, std::shared_ptr<const http::Encoded>, bool) override { proceed_(call_); }
  bool wanted(uint64_t) const override { return call_.reply.wanted(); }

 private:
  http::UnaryCall call_;
  const std::function<void(http::UnaryCall&)> proceed_;
};

class CompareRehearsal final : public LargeRead {
 public:
  CompareRehearsal(std::shared_ptr<const etcdserverpb::TxnRequest> txn, int64_t response_bytes_max)
      : txn_(std::move(txn)), budget_(mvcc::ReadBudget::of_request(response_bytes_max)) {}
  Result<bool> next(mvcc::Reader& reader, http::PartsEncoder&) override {
    TRY(apply::rehearse_compares(reader, *txn_, budget_));
    return true;
  }
  void restart() override {}

 private:
  const std::shared_ptr<const etcdserverpb::TxnRequest> txn_;
  mvcc::ReadBudget budget_;
};

}  // namespace

void check_compares(Context& context, std::shared_ptr<const etcdserverpb::TxnRequest> txn, http::UnaryCall call,
                    std::function<void(http::UnaryCall&)> proceed) {
  const auto status = SmallReadBudget(context, call.info).attempt([&](mvcc::ReadBudget& budget) {
    return apply::rehearse_compares(*context.member.reader(), *txn, budget);
  });
  if (status) return *status ? proceed(call) : refuse_read(context, std::move(call.reply), status->error());
  const auto checked = std::make_shared<CheckedCall>(std::move(call), std::move(proceed));
  context.large->submit(std::make_unique<CompareRehearsal>(std::move(txn), context.member.options().response_bytes_max),
                        http::Reply(checked, 0));
}

}  // namespace rpc
