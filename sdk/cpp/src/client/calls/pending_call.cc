#include "client/calls/pending_call.h"

#include <utility>

#include "client/core.h"
#include "runtime/inline_strand.h"
#include "runtime/weak_call.h"

namespace conclave::inline v1::internal {

PendingCall::PendingCall(std::shared_ptr<Core> core, Request request, const CallPolicy& policy, Finished done)
    : core_(std::move(core)), request_(std::move(request)), policy_(policy), done_(std::move(done)) {
  report_.method = request_.method.name();
}

void PendingCall::start() {
  const auto close = [](PendingCall& call) { call.cancel(Core::closed_error()); };
  if (!policy_.survives_close()) on_close_.emplace(core_->close_token(), weak_call(this, close));
  run_inline(run(), std::bind_front(&PendingCall::finish, shared_from_this()));
}

void PendingCall::finish(Result<Reply> result) {
  if (!result) report_.error = result.error();
  report_.duration = BootClock::now() - started_at_;
  std::exchange(done_, nullptr)(*this, std::move(result));
}

}  // namespace conclave::inline v1::internal
