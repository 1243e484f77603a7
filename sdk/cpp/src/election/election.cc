#include "conclave/election.h"

#include <utility>

#include "election/leadership_impl.h"
#include "lock/claim.h"
#include "session/session_core.h"

namespace conclave {
inline namespace v1 {

using internal::Hold;

namespace {
constexpr const char* kGivenBack = "the leadership was released";
}

Leadership::Impl::Impl(std::shared_ptr<internal::Handle> handle, std::unique_ptr<Hold> hold)
    : handle_(std::move(handle)),
      token_(Token{hold->revision()}),
      key_(hold->key()),
      ownership_(std::make_shared<internal::Ownership>(*hold)),
      hold_(std::move(hold)) {
  ownership_->start();
}

Leadership::Impl::~Impl() { ownership_->end(); }

Leadership internal::Access::leadership(std::shared_ptr<Handle> handle, std::unique_ptr<Hold> hold) {
  return Leadership(make_homebound<Leadership::Impl>(std::move(handle), std::move(hold)));
}

const std::shared_ptr<internal::Ownership>& internal::Access::ownership(const Leadership& leadership) {
  return leadership.impl_->ownership_;
}

Leadership::Leadership(std::shared_ptr<Impl> impl) : impl_(std::move(impl)) {}
Leadership::Leadership(Leadership&&) noexcept = default;
Leadership& Leadership::operator=(Leadership&&) noexcept = default;
Leadership::~Leadership() = default;

Token Leadership::token() const { return impl_->token_; }
const std::string& Leadership::key() const { return impl_->key_; }
std::stop_token Leadership::lost() const { return impl_->ownership_->lost(); }
bool Leadership::held() const { return impl_->hold_ != nullptr && impl_->ownership_->held(); }

Status Leadership::proclaim(std::string value, CallOptions call) {
  if (impl_->forked()) return fail(internal::Core::forked_error());
  if (!impl_->hold_) return fail(Code::kAborted, kGivenBack);
  return impl_->ownership_->observe(impl_->hold_->proclaim(value, call));
}

Result<TxnResult> Leadership::commit(const Txn& txn, CallOptions call) const {
  if (impl_->forked()) return fail(internal::Core::forked_error());
  if (!impl_->hold_) return fail(Code::kAborted, kGivenBack);
  return impl_->ownership_->observe(impl_->hold_->commit(txn, call));
}

Status Leadership::resign(CallOptions call) {
  if (impl_->forked()) return fail(internal::Core::forked_error());
  if (!impl_->hold_) return fail(Code::kAborted, kGivenBack);
  impl_->ownership_->end();
  auto removed = impl_->hold_->remove(call);
  impl_->hold_ = nullptr;  // what is not certain goes on in the background
  return impl_->ownership_->observe(std::move(removed));
}

class Election::Impl {
 public:
  Impl(const Session& session, std::string name)
      : claim_(session, {.name = std::move(name), .kind = internal::HoldKind::kLeadership}) {}

  const internal::Claim claim_;
};

Election::Election(const Session& session, std::string name)
    : impl_(internal::make_homebound<Impl>(session, std::move(name))) {}

Result<Leadership> Election::campaign(std::string value, CallOptions call) const {
  auto hold = impl_->claim_.wait(call, std::move(value));
  if (!hold) return fail(std::move(hold.error()));
  return internal::Access::leadership(impl_->claim_.handle(), std::move(*hold));
}

Result<std::optional<Leader>> Election::leader(CallOptions call) const {
  auto keys = impl_->claim_.read_queue(call, 1);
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
