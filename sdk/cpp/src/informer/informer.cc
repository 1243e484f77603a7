#include "conclave/informer.h"

#include <utility>

#include "client/view_handle.h"
#include "informer/informer_core.h"
#include "runtime/exhaustion.h"

namespace conclave {
inline namespace v1 {
namespace internal {
namespace {

constexpr int kWorkersMax = 64;

Status check(const InformerHooks& hooks) {
  if (hooks.prefix.empty()) return fail(Code::kInvalidArgument, "Informer: prefix is not set");
  if (!hooks.decode) return fail(Code::kInvalidArgument, "Informer: decode is not set");
  if (!hooks.reconcile) return fail(Code::kInvalidArgument, "Informer: reconcile is not set");
  if (hooks.workers < 1 || hooks.workers > kWorkersMax)
    return fail(Code::kInvalidArgument, "Informer: workers: must be 1 to " + std::to_string(kWorkersMax));
  if (hooks.resync < std::chrono::milliseconds::zero())
    return fail(Code::kInvalidArgument, "Informer: resync: must not be negative");
  if (hooks.retry_max <= std::chrono::milliseconds::zero())
    return fail(Code::kInvalidArgument, "Informer: retry_max: must be positive");
  return {};
}

}  // namespace

class InformerHandle::Impl : public ViewHandle<InformerCore> {
  using ViewHandle::ViewHandle;
};

InformerHandle::InformerHandle(std::shared_ptr<Impl> impl) : impl_(std::move(impl)) {}
InformerHandle::InformerHandle(InformerHandle&&) noexcept = default;
InformerHandle& InformerHandle::operator=(InformerHandle&&) noexcept = default;
InformerHandle::~InformerHandle() = default;

Status InformerHandle::wait_ready(const CallOptions& call) const { return impl_->wait_ready(call); }
void InformerHandle::wait_ready(const CallOptions& call, Completion<void> done) const {
  impl_->wait_ready(call, std::move(done));
}
Status InformerHandle::sync(const CallOptions& call) const { return impl_->sync(call); }
void InformerHandle::sync(const CallOptions& call, Completion<void> done) const { impl_->sync(call, std::move(done)); }
std::shared_ptr<const InformerState> InformerHandle::snapshot() const { return impl_->view().snapshot(); }
std::shared_ptr<const void> InformerHandle::get(std::string_view key) const { return impl_->view().get(key); }
std::chrono::milliseconds InformerHandle::staleness() const { return impl_->view().staleness(); }

Result<InformerHandle> InformerHandle::open(const Client& client, InformerHooks hooks) {
  if (auto checked = check(hooks); !checked) return fail(std::move(checked.error()));
  const auto& handle = Access::handle(client);
  if (handle->core()->closed()) return fail(handle->core()->why_closed());
  return catch_exhaustion("cannot open the informer", [&]() -> Result<InformerHandle> {
    return InformerHandle(make_homebound<Impl>(handle, std::move(hooks)));
  });
}

}  // namespace internal
}  // namespace v1
}  // namespace conclave
