#include "conclave/election.h"

#include <utility>

#include "client/calls/drivers.h"
#include "conclave/nonblocking.h"
#include "election/leadership.h"
#include "lock/claimant.h"
#include "lock/held_keys.h"

namespace conclave {
inline namespace v1 {

using internal::Access;

Leadership::Leadership(std::shared_ptr<Impl> impl) : impl_(std::move(impl)) {}
Leadership::Leadership(Leadership&&) noexcept = default;
Leadership& Leadership::operator=(Leadership&&) noexcept = default;
Leadership::~Leadership() = default;

Token Leadership::token() const { return Token{impl_->held->keys().front().created}; }
const std::string& Leadership::key() const { return impl_->held->keys().front().key; }
std::stop_token Leadership::lost() const { return impl_->held->ownership()->lost(); }
bool Leadership::held() const { return impl_->held->ownership()->held(); }

Status Leadership::proclaim(std::string value, CallOptions call) {
  return block(impl_->core(), impl_->held->proclaim(std::move(value), call));
}

void nonblocking::proclaim(Leadership& leadership, std::string value, const CallOptions& call, Completion<void> done) {
  start(Access::impl(leadership).core(), Access::impl(leadership).held->proclaim(std::move(value), call),
        std::move(done));
}

Result<TxnResult> Leadership::commit(const Txn& txn, CallOptions call) const {
  return block(impl_->core(), impl_->held->commit(txn, call));
}

void nonblocking::commit(const Leadership& leadership, Txn txn, const CallOptions& call, Completion<TxnResult> done) {
  start(Access::impl(leadership).core(), Access::impl(leadership).held->commit(std::move(txn), call), std::move(done));
}

Status Leadership::resign(CallOptions call) { return block(impl_->core(), impl_->held->release(call)); }

void nonblocking::resign(Leadership& leadership, const CallOptions& call, Completion<void> done) {
  start(Access::impl(leadership).core(), Access::impl(leadership).held->release(call), std::move(done));
}

class Election::Impl : public internal::Claimant {
  using Claimant::Claimant;
};

Election::Election(const Session& session, std::string name)
    : impl_(internal::make_homebound<Impl>(
          session, internal::LockSpec{.name = std::move(name), .kind = internal::HoldKind::kLeadership})) {}

Result<Leadership> Election::campaign(std::string value, CallOptions call) const {
  return block(impl_->core(), impl_->acquire<Leadership>(call, std::move(value)));
}

void nonblocking::campaign(const Election& election, std::string value, const CallOptions& call,
                           Completion<Leadership> done) {
  start(Access::impl(election).core(), Access::impl(election).acquire<Leadership>(call, std::move(value)),
        std::move(done));
}

void nonblocking::try_campaign(const Election& election, std::string value, const CallOptions& call,
                               Completion<std::optional<Leadership>> done) {
  start(Access::impl(election).core(), Access::impl(election).try_acquire<Leadership>(call, std::move(value)),
        std::move(done));
}

Result<std::optional<Leader>> Election::leader(CallOptions call) const {
  auto keys = impl_->read_queue(call, 1);
  if (!keys) return fail(std::move(keys.error()));
  if (keys->empty()) return std::optional<Leader>();
  KeyValue& oldest = keys->front();
  return std::optional<Leader>(Leader{.value = std::move(oldest.value),
                                      .key = std::move(oldest.key),
                                      .token = Token{number(oldest.create_revision)},
                                      .lease = oldest.lease});
}

}  // namespace v1
}  // namespace conclave
