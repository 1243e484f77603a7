#include "conclave/claim.h"

#include <utility>

#include "client/calls/drivers.h"
#include "conclave/nonblocking.h"
#include "recipes/queue_claim.h"

namespace conclave {
inline namespace v1 {

using internal::Access;
using internal::Task;

namespace {

Task<Result<TxnResult>> callers_result(Task<Result<TxnResult>> completion) {
  auto result = co_await Task<Result<TxnResult>>(std::move(completion));
  co_return result ? internal::nested_result(std::move(*result)) : std::move(result);
}

Task<Result<TxnResult>> complete_item(internal::HeldKeys& held, Txn txn, const CallOptions& call) {
  Txn both;
  both.then(op::txn(std::move(txn)), op::del(held.item().key));
  return callers_result(held.commit_and_release(std::move(both), call));
}

}  // namespace

Claim::Claim(std::shared_ptr<Impl> impl) : impl_(std::move(impl)) {}
Claim::Claim(Claim&&) noexcept = default;
Claim& Claim::operator=(Claim&&) noexcept = default;
Claim::~Claim() = default;

const std::string& Claim::value() const { return impl_->held->item().value; }
const std::string& Claim::key() const { return impl_->held->item().key; }
Token Claim::token() const { return Token{impl_->held->keys().front().created}; }
std::int64_t Claim::attempts() const { return impl_->held->item().version - 2; }  // the push, and this claim
std::stop_token Claim::lost() const { return impl_->held->ownership()->lost(); }
bool Claim::held() const { return impl_->held->ownership()->held(); }

Result<TxnResult> Claim::complete(const Txn& txn, CallOptions call) {
  return block(impl_->core(), complete_item(*impl_->held, txn, call));
}

void nonblocking::complete(Claim& claim, Txn txn, const CallOptions& call, Completion<TxnResult> done) {
  start(Access::impl(claim).core(), complete_item(*Access::impl(claim).held, std::move(txn), call), std::move(done));
}

Result<TxnResult> Claim::commit(const Txn& txn, CallOptions call) const {
  return block(impl_->core(), impl_->held->commit(txn, call));
}

void nonblocking::commit(const Claim& claim, Txn txn, const CallOptions& call, Completion<TxnResult> done) {
  start(Access::impl(claim).core(), Access::impl(claim).held->commit(std::move(txn), call), std::move(done));
}

Status Claim::release(CallOptions call) { return block(impl_->core(), impl_->held->release(call)); }

void nonblocking::release(Claim& claim, const CallOptions& call, Completion<void> done) {
  start(Access::impl(claim).core(), Access::impl(claim).held->release(call), std::move(done));
}

}  // namespace v1
}  // namespace conclave
