// Owns the state behind a Discovery, LeaderView or Informer, and closes it with the client or on destruction.
#pragma once

#include <cstdint>
#include <memory>
#include <tuple>
#include <utility>

#include "client/callback_owner.h"
#include "client/calls/drivers.h"
#include "client/core.h"

namespace conclave::inline v1::internal {

template <class View>
class ViewHandle {
 public:
  template <class Options>
  ViewHandle(std::shared_ptr<Handle> handle, Options options)
      : handle_(std::move(handle)), view_(std::make_shared<View>(handle_->core(), take_callbacks(std::move(options)))) {
    view_->start();
    closer_ = handle_->core()->on_close([view = view_] { view->close(Core::closed_error()); });
  }
  ~ViewHandle() {
    handle_->core()->forget_close(closer_);
    view_->close({.code = Code::kFailedPrecondition, .message = View::kClosedMessage});
    view_->end_callbacks();
  }
  ViewHandle(const ViewHandle&) = delete;
  ViewHandle& operator=(const ViewHandle&) = delete;

  View& view() const { return *view_; }
  Core& core() const { return *handle_->core(); }

  Status wait_ready(const CallOptions& call) const { return block(core(), view_->wait_ready(Limit::of(call))); }
  void wait_ready(const CallOptions& call, Completion<void> done) const {
    start(core(), owning(view_, view_->wait_ready(Limit::of(call))), std::move(done));
  }

  Status sync(const CallOptions& call) const { return block(core(), view_->sync(Limit(call, core().call_timeout()))); }
  void sync(const CallOptions& call, Completion<void> done) const {
    start(core(), owning(view_, view_->sync(Limit(call, core().call_timeout()))), std::move(done));
  }

 private:
  auto take_callbacks(auto options) {
    return std::apply([&](auto... members) { return callbacks_.take(std::move(options), members...); },
                      View::kCallbacks);
  }

  const std::shared_ptr<Handle> handle_;  // destroyed last
  CallbackOwner callbacks_;
  const std::shared_ptr<View> view_;
  std::uint64_t closer_ = 0;
};

}  // namespace conclave::inline v1::internal
