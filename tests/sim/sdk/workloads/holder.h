// What the workloads of locks and elections share: tasks that acquire, commit and release in a loop.
#pragma once

#include <string>
#include <utility>
#include <vector>

#include "conclave/nonblocking.h"
#include "sim/sdk/call.h"
#include "sim/sdk/workloads/hold_ledger.h"
#include "sim/sdk/workloads/sessions.h"
#include "sim/sdk/workloads/workload.h"

namespace sim::sdk {

namespace nonblocking = conclave::nonblocking;

// Enters a Lock, MultiLock, Claim or Leadership in the ledger. Declare it after that object.
class Holding {
 public:
  template <class Handle>
  Holding(HoldLedger& ledger, App& app, const Handle& handle, const CallRecord& acquisition, std::vector<Claim> claims,
          std::optional<Time> max_hold = std::nullopt)
      : hold(ledger.granted(
            {.app = &app,
             .acquisition = &acquisition,
             .claims = std::move(claims),
             .held = [&handle] { return handle.held(); },
             .lost = handle.lost(),
             .due = max_hold.transform([&app](Time bound) { return app.sim.scheduler.now() + bound; })})),
        on_lost_(app.sim, handle.lost()) {}
  ~Holding() { hold.held = nullptr; }
  Holding(const Holding&) = delete;
  Holding& operator=(const Holding&) = delete;

  Hold& hold;

 private:
  const BlockingCallback on_lost_;
};

class HoldWorkload : public Workload {
 public:
  HoldWorkload(Simulation& sim, std::string root) : sim_(sim), ledger_(sim, std::move(root)) {}

  void start(App& app) override {
    const auto slot = app.keep<SessionSlot>(app);
    for (std::uint64_t i = 0; i < tasks_per_app_; ++i) app.spawn(work(app, *slot));
    start_more(app, *slot);
  }
  void tick() override { ledger_.tick(); }
  void on_commit(const Commit& commit) override { ledger_.on_commit(commit); }
  std::string why_unsettled() override { return ledger_.why_unsettled(); }
  void check() override { ledger_.check(); }

 protected:
  virtual Task take_turn(App& app, const conclave::Session& session) = 0;  // begins with the call that acquires
  virtual void start_more(App& /*app*/, SessionSlot& /*slot*/) {}

  // Runs without faults have no max_hold, because its end makes calls fail.
  conclave::LockOptions maybe_bounded(conclave::LockOptions options) {
    if (!sim_.plan.faultless() && sim_.dice.one_in(4))
      options.max_hold = std::chrono::ceil<std::chrono::milliseconds>(sim_.dice.spread(1ms, 2 * hold_max_));
    return options;
  }

  // Commits a few times, without looking at held(), as a paused holder would. Some commits overlap each other,
  // or the release.
  template <class Handle>
  Task work_under(App& app, const Handle& handle, const Hold& hold) {
    for (std::uint64_t steps = sim_.dice.below(4); steps > 0; --steps) {
      if (sim_.dice.one_in(2)) co_await app.sleep_up_to(sim_.dice.one_in(4) ? 8 * hold_max_ : hold_max_);
      if (sim_.dice.one_in(4)) continue;
      Call<conclave::TxnResult> call(app, "commit");
      conclave::Txn txn;
      txn.then(conclave::op::put(ledger_.data_key(), call.id()));
      ledger_.commits(call.record(), hold);
      nonblocking::commit(handle, std::move(txn), call.options(), call.done());
      if (sim_.plan.faultless() || !sim_.dice.one_in(4)) (void)co_await call;
    }
  }

  Simulation& sim_;
  HoldLedger ledger_;
  const std::uint64_t tasks_per_app_ = sim_.plan.callers(1 + sim_.dice.below(2));

 private:
  Task work(App& app, SessionSlot& slot) {
    while (sim_.loading) {
      co_await app.sleep_up_to(2s);
      co_await slot.renew();
      if (!slot.session) continue;
      const conclave::Session session = *slot.session;
      const std::size_t closes = slot.closes();
      const std::size_t first_call = sim_.calls.size();
      co_await take_turn(app, session);
      const CallRecord& acquisition = sim_.calls[first_call];
      if (acquisition.aborted && slot.reopens() && slot.closes() == closes)
        sim_.journal.violation(acquisition.describe() + " did not queue again, although its session reopens");
    }
  }

  const Time hold_max_ = sim_.dice.pick<Time>({20ms, 500ms});
};

}  // namespace sim::sdk
