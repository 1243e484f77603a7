#include "conclave/discovery.h"

#include <utility>

#include "client/view_handle.h"
#include "conclave/nonblocking.h"
#include "discovery/discovery_core.h"
#include "discovery/record.h"
#include "discovery/validation.h"

namespace conclave {
inline namespace v1 {

class Pick::Impl {
 public:
  Impl(std::shared_ptr<internal::Picker> picker, internal::Picker::Choice choice)
      : choice(std::move(choice)), picker_(std::move(picker)) {}
  ~Impl() {
    if (!birthplace_.left()) picker_->released(choice, failed_);
  }
  Impl(const Impl&) = delete;
  Impl& operator=(const Impl&) = delete;

  void failed() {
    if (failed_ || birthplace_.left()) return;
    failed_ = true;
    picker_->failed(choice, internal::BootClock::now());
  }

  const internal::Picker::Choice choice;

 private:
  const internal::Birthplace birthplace_;
  const std::shared_ptr<internal::Picker> picker_;
  bool failed_ = false;
};

Pick::Pick(std::unique_ptr<Impl> impl) : impl_(std::move(impl)) {}
Pick::Pick(Pick&&) noexcept = default;
Pick& Pick::operator=(Pick&&) noexcept = default;
Pick::~Pick() = default;
const Instance& Pick::instance() const { return impl_->choice.instance(); }
void Pick::failed() { impl_->failed(); }

class Discovery::Impl : public internal::ViewHandle<internal::DiscoveryCore> {
  using ViewHandle::ViewHandle;
};

Discovery::Discovery(std::shared_ptr<Impl> impl) : impl_(std::move(impl)) {}
Discovery::Discovery(Discovery&&) noexcept = default;
Discovery& Discovery::operator=(Discovery&&) noexcept = default;
Discovery::~Discovery() = default;

Result<Discovery> Discovery::open(const Client& client, DiscoveryOptions options) {
  if (auto valid = internal::check_record_name("service", options.service); !valid)
    return fail(std::move(valid.error()));
  if (options.balancer > Balancer::kConsistentHash) return fail(Code::kInvalidArgument, "balancer: unknown value");
  if (auto valid = internal::check_protection(options.protection); !valid) return fail(std::move(valid.error()));
  if (options.settle < std::chrono::milliseconds::zero() || options.settle > internal::kSettleMax)
    return fail(Code::kInvalidArgument, "settle: must be 0 to " + std::to_string(internal::kSettleMax.count()) + " s");
  auto prefix = internal::normalize_registry_prefix(options.prefix);
  if (!prefix) return fail(std::move(prefix.error()));
  options.prefix = std::move(*prefix);
  const auto& handle = internal::Access::handle(client);
  if (handle->core()->closed()) return fail(handle->core()->why_closed());
  return Discovery(internal::make_homebound<Impl>(handle, std::move(options)));
}

Status Discovery::wait_ready(CallOptions call) const { return impl_->wait_ready(call); }

void nonblocking::wait_ready(const Discovery& discovery, const CallOptions& call, Completion<void> done) {
  internal::Access::impl(discovery).wait_ready(call, std::move(done));
}

std::shared_ptr<const InstanceList> Discovery::snapshot() const { return impl_->view().snapshot(); }
std::chrono::milliseconds Discovery::staleness() const { return impl_->view().staleness(); }

Result<Pick> Discovery::pick(PickOptions options) const {
  auto choice = impl_->view().pick(options);
  if (!choice) return fail(std::move(choice.error()));
  return Pick(std::make_unique<Pick::Impl>(impl_->view().picker(), std::move(*choice)));
}

}  // namespace v1
}  // namespace conclave
