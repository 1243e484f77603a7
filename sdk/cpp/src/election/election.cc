#include "conclave/election.h"

#include <utility>

#include "lock/claim.h"
#include "lock/held_key.h"
#include "session/session_core.h"

namespace conclave {
inline namespace v1 {

using internal::Hold;

namespace {
constexpr const char* kGivenBack = "the leadership was released";
}

class Leadership::Impl : public internal::HeldKey {
  using HeldKey::HeldKey;
};

Leadership internal::Access::leadership(std::shared_ptr<Handle> handle, std::unique_ptr<Hold> hold) {
  return Leadership(make_homebound<Leadership::Impl>(std::move(handle), std::move(hold)));
}

const std::shared_ptr<internal::Ownership>& internal::Access::ownership(const Leadership& leadership) {
  return leadership.impl_->ownership;
}

Leadership::Leadership(std::shared_ptr<Impl> impl) : impl_(std::move(impl)) {}
Leadership::Leadership(Leadership&&) noexcept = default;
Leadership& Leadership::operator=(Leadership&&) noexcept = default;
Leadership::~Leadership() = default;

Token Leadership::token() const { return impl_->token; }
const std::string& Leadership::key() const { return impl_->key; }
std::stop_token Leadership::lost() const { return impl_->ownership->lost(); }
bool Leadership::held() const { return impl_->ownership->held(); }

Status Leadership::proclaim(std::string value, CallOptions call) {
  if (auto usable = impl_->check_usable(kGivenBack); !usable) return fail(usable.error());
  return impl_->ownership->observe(impl_->writer.proclaim(value, call));
}

Result<TxnResult> Leadership::commit(const Txn& txn, CallOptions call) const {
  if (auto usable = impl_->check_usable(kGivenBack); !usable) return fail(usable.error());
  return impl_->ownership->observe(impl_->writer.commit(txn, call));
}

Status Leadership::resign(CallOptions call) { return impl_->release(kGivenBack, call); }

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
