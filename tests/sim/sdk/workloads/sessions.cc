#include "sim/sdk/workloads/sessions.h"

#include <utility>

#include "conclave/nonblocking.h"
#include "sim/sdk/call.h"

namespace sim::sdk {

namespace nonblocking = conclave::nonblocking;

// Each keeps the earlier ones, and the run itself, from returning. Without a limit, the load might never end.
constexpr int kBlockedCallbacksMax = 8;

BlockingCallback::BlockingCallback(Simulation& sim, const std::stop_token& token) {
  if (token.stop_requested()) return;  // it would run on the calling thread
  callback_.emplace(token, [&sim] {
    Simulation& outliving = sim;  // this function may be destroyed while it blocks
    if (outliving.blocked_callbacks == kBlockedCallbacksMax || !outliving.injects(Fault::kBlockCallback, 2)) return;
    ++outliving.blocked_callbacks;
    outliving.scheduler.run_for(1500ms);
    --outliving.blocked_callbacks;
  });
}

SessionSlot::SessionSlot(App& app)
    : app_(app), reopen_(app.sim.dice.one_in(2)), ledger_(std::make_shared<SessionLedger>(app, session)) {
  ++app.leases_needed;
  ledger_->sample();
}

Task SessionSlot::renew() {
  if (session && app_.sim.injects(Fault::kEndSession, 25)) {
    conclave::Session closing = *std::exchange(session, std::nullopt);
    ++closes_;
    ledger_->check();
    Call<void> call(app_, "close_session");
    nonblocking::close(closing, call.options(), call.done());
    (void)co_await call;
  }
  if (session && (reopen_ || session->held())) co_return;
  ledger_->check();
  session.reset();

  Call<conclave::Session> call(app_, "open_session");
  conclave::SessionOptions options{.ttl = app_.sim.dice.pick({2s, 5s}), .call = call.options(), .reopen = reopen_};
  options.on_state = [&journal = app_.sim.journal, lost = false](conclave::SessionState state,
                                                                 const std::string&) mutable {
    if (state == conclave::SessionState::kLive && lost) journal.count("session reopened");
    lost = state == conclave::SessionState::kLost;
    if (lost) journal.count("session lost");
  };
  nonblocking::open_session(app_.client(), std::move(options), call.done());
  auto opened = co_await call;
  if (!opened || session) co_return;
  session = std::move(*opened);
  ledger_->opened(call.record());
  on_lost_.emplace(app_.sim, session->lost());
}

}  // namespace sim::sdk
