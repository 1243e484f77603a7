#include "client/calls/waits.h"

#include <memory>
#include <optional>
#include <utility>

#include "client/calls/admission.h"
#include "client/core.h"
#include "client/identity/settle.h"

namespace conclave::inline v1::internal {

namespace {

struct AwaitedReply {
  Wakeup wakeup;
  std::optional<Result<Reply>> reply;
};

struct Wake {
  std::shared_ptr<Wakeup> wakeup;
  void operator()() const { wakeup->wake(); }
};

struct CancelCall {
  std::shared_ptr<PendingCall> call;
  void operator()() const { call->cancel(stopped_error()); }
};

}  // namespace

Task<Result<Reply>> send_request(Core& core, Result<Request> request, CallPolicy policy, std::stop_token stop) {
  if (!request) co_return fail(std::move(request.error()));
  if (stop.stop_requested()) co_return fail(stopped_error());
  const bool of_recipe = policy.purpose == Purpose::kRecipe || policy.purpose == Purpose::kCleanup;
  if (of_recipe && request->effect == Effect::kNone && request->linearizable) {
    Status settled = co_await settle_abandoned(core, policy, stop);
    if (!settled) co_return fail(std::move(settled.error()));
  }
  const Driver driver = co_await current_driver();
  if (driver == Driver::kCaller) {
    // close() waits for this thread to abandon its write, so that it can bar it.
    const bool may_be_abandoned = request->effect != Effect::kNone && !policy.survives_close() && !core.closed();
    auto busy = may_be_abandoned ? core.busy() : nullptr;
    const auto call = core.new_call(std::move(*request), policy);
    const std::stop_callback on_stop(stop, CancelCall{call});
    Result<Reply> reply = co_await call->perform();
    busy = nullptr;
    core.report_to_caller(call->report(), reply);
    co_return reply;
  }
  if (core.ended()) co_return fail(Core::closed_error());
  const auto awaited = std::make_shared<AwaitedReply>();
  const CallGroup& group = driver == Driver::kBackground ? kBackgroundCalls : kRecipeCalls;
  start_admitted(core, group, std::move(*request), policy, stop, [awaited](Result<Reply> reply) {
    awaited->reply = std::move(reply);
    awaited->wakeup.wake();
  });
  co_await awaited->wakeup.wait();
  co_return std::move(*awaited->reply);  // NOLINT(bugprone-unchecked-optional-access): it woke us
}

Task<Result<Reply>> send_request(Core& core, Result<Request> request, Purpose purpose, const Limit& limit) {
  return send_request(core, std::move(request), CallPolicy(purpose, limit.deadline), limit.stop);
}

Task<Status> wait_for(Core& core, std::stop_token event, Limit limit) {
  if (!event.stop_requested() && !limit.expired()) {
    const Wake wake{std::make_shared<Wakeup>()};
    const std::stop_callback on_event(event, wake);
    const std::stop_callback on_stop(limit.stop, wake);
    const std::stop_callback on_end(core.end_token(), wake);
    const Loop::TimerId timer = limit.deadline == kNever ? 0 : core.loop().at(limit.deadline, wake);
    co_await wake.wakeup->wait();
    if (timer != 0) core.loop().cancel(timer);
  }
  if (event.stop_requested()) co_return Status();
  if (limit.stopped()) co_return fail(stopped_error());
  if (core.ended()) co_return fail(Core::closed_error());
  co_return fail(Code::kDeadlineExceeded, "timed out");
}

Task<Status> wait_until(Core& core, Condition& changed, std::function<bool()> ready, Limit limit) {
  while (true) {
    const std::stop_token next = changed.next();
    if (ready()) co_return Status();
    Status waited = co_await wait_for(core, next, limit);
    if (!waited) co_return ready() ? Status() : waited;
  }
}

Task<Status> pause_for(Core& core, std::chrono::nanoseconds delay, Limit limit) {
  Status waited = co_await wait_for(core, std::stop_token(), limit.until(BootClock::now() + delay));
  if (waited.error().code == Code::kDeadlineExceeded) co_return Status();
  co_return waited;
}

Task<bool> run_blocking_work(Core& core, const std::function<bool()>& work, Limit limit) {
  const Driver driver = co_await current_driver();
  if (driver == Driver::kCaller) co_return work();
  const auto result = std::make_shared<std::atomic<bool>>(false);
  std::stop_source over;  // the work has returned or thrown, or is no longer wanted
  core.completions().push([work, result, over]() mutable {
    const std::shared_ptr<void> ending(nullptr, [&over](std::nullptr_t) { over.request_stop(); });
    if (!over.stop_requested()) *result = work();
  });
  const Status waited = co_await wait_for(core, over.get_token(), limit);
  over.request_stop();
  co_return waited.has_value() && result->load();
}

}  // namespace conclave::inline v1::internal
