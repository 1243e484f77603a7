#include "client/calls/admission.h"

#include <memory>
#include <optional>
#include <utility>

#include "client/calls/attempt_failure.h"
#include "client/calls/waits.h"
#include "client/core.h"
#include "runtime/weak_call.h"

namespace conclave::inline v1::internal {

void admit(Core& core, const CallGroup& group, const Limit& limit, std::function<void(Result<Turn>)> go) {
  Turn turn = core.slots().enter(group.name, group.slots);
  if (turn.reached.stop_requested()) return go(std::move(turn));
  Task<Status> wait = wait_for(core, turn.reached, limit);
  core.operations().start(std::move(wait), [turn = std::move(turn), go = std::move(go)](Status reached) mutable {
    reached ? go(std::move(turn)) : go(fail(std::move(reached.error())));
  });
}

void start_admitted(Core& core, const CallGroup& group, Request request, const CallPolicy& policy,
                    const std::stop_token& stop, Done done) {
  admit(core, group, Limit(policy.deadline, stop),
        [&core, request = std::move(request), policy, stop, done = std::move(done)](Result<Turn> slot) mutable {
          if (stop.stop_requested()) return done(fail(stopped_error()));
          if (!slot)
            return done(fail(slot.error().code == Code::kDeadlineExceeded ? expired_before_sending() : slot.error()));
          const auto on_stop = std::make_shared<std::optional<std::stop_callback<std::function<void()>>>>();
          const auto call = core.start(std::move(request), policy,
                                       [on_stop, slot = std::move(*slot), done = std::exchange(done, nullptr)](
                                           Result<Reply> reply) { done(std::move(reply)); });
          if (stop.stop_possible())
            on_stop->emplace(stop, weak_call(call.get(), &PendingCall::cancel, stopped_error()));
        });
}

}  // namespace conclave::inline v1::internal
