// Barrier: each application holds and releases it, and waits for it.
#include <algorithm>

#include "conclave/nonblocking.h"
#include "sim/sdk/call.h"
#include "sim/sdk/workloads/workload.h"

namespace sim::sdk {

namespace {

namespace nonblocking = conclave::nonblocking;

constexpr const char* kBarrier = "barrier";

bool is_held(const History& history, std::int64_t revision) { return history.find(kBarrier, revision) != nullptr; }
bool is_free(const History& history, std::int64_t revision) { return !is_held(history, revision); }

class BarrierWorkload final : public Workload {
 public:
  explicit BarrierWorkload(Simulation& sim) : sim_(sim) {}

  void start(App& app) override {
    const auto barrier = app.keep<conclave::Barrier>(app.client(), kBarrier);
    app.spawn(hold_and_release(app, *barrier));
    for (std::size_t i = 0; i < sim_.plan.callers(1); ++i) app.spawn(wait(app, *barrier));
  }

  void tick() override {
    if (!sim_.loading && is_held(sim_.history(), sim_.history().revision())) sim_.members->write({{kBarrier}});
  }

  void on_commit(const Commit& commit) override {
    if (commit.revision <= sim_.history().restored_at) return;
    for (const Change& change : commit.changes) {
      if (change.key != kBarrier || (change.deleted && commit.by_operator)) continue;
      (change.deleted ? deletions_ : creations_).push_back(sim_.moment());
      (change.deleted ? deletions_ : creations_).back().revision = change.revision;
    }
  }

  void check() override {
    for (std::size_t history = 0; history < sim_.members->histories().size(); ++history) {
      std::vector<const CallRecord*> unused = holds_;
      std::erase_if(unused, [](const CallRecord* hold) {
        if (hold->outcome == CallRecord::Outcome::kUnknown) return false;  // it may be applied once, with any protocol
        return !hold->identified || hold->outcome == CallRecord::Outcome::kNoEffect;
      });
      for (const Moment& creation : creations_) {
        if (creation.history == history) explain(creation, unused);
      }
    }
    for (const Moment& deletion : deletions_) {
      const auto explains = [&](const CallRecord* release) {
        return sim_.may_have_written(*release, {deletion.history, deletion.revision}) &&
               release->outcome != CallRecord::Outcome::kNoEffect;
      };
      if (std::ranges::none_of(releases_, explains))
        sim_.journal.violation("no release explains revision " + std::to_string(deletion.revision));
    }
  }

 private:
  static bool began_before(const CallRecord& call, const Moment& moment) { return call.began.time <= moment.time; }

  Task hold_and_release(App& app, const conclave::Barrier& barrier) {
    while (sim_.loading) {
      co_await app.sleep_up_to(4s);
      Call<void> hold(app, "hold");
      holds_.push_back(&hold.record());
      nonblocking::hold(barrier, {.call = hold.options()}, hold.done());
      const auto held = co_await hold;
      if (held || held.error().code == conclave::Code::kAlreadyExists) expect(hold.record(), is_held, "never held");
      co_await app.sleep_up_to(2s);
      Call<void> release(app, "release");
      releases_.push_back(&release.record());
      nonblocking::release(barrier, release.options(), release.done());
      const auto released = co_await release;
      if (released) expect(release.record(), is_free, "never free");
    }
  }

  Task wait(App& app, const conclave::Barrier& barrier) {
    while (sim_.loading) {
      co_await app.sleep_up_to(4s);
      Call<void> call(app, "wait");
      nonblocking::wait(barrier, call.options(), call.done());
      const auto passed = co_await call;
      if (passed) expect(call.record(), is_free, "never free");
    }
  }

  void expect(const CallRecord& call, bool (*state)(const History&, std::int64_t), const char* otherwise) {
    if (!sim_.sometime_during(call, state)) sim_.journal.violation(call.describe() + ": the barrier was " + otherwise);
  }

  // Without an identity, an unanswered request of hold() can hold the barrier again, also after the call has ended.
  // An identified hold explains one creation only, so it is not used up for one that the fallback may have made.
  void explain(const Moment& creation, std::vector<const CallRecord*>& unused) {
    bool late = false;
    for (const CallRecord* hold : holds_) {
      if (hold->identified || !began_before(*hold, creation)) continue;
      if (hold->outcome != CallRecord::Outcome::kNoEffect && creation.time <= hold->ended.time) return;
      late = late || (hold->unanswered && hold->outcome != CallRecord::Outcome::kNoEffect);
    }
    std::vector<const CallRecord*> copy = unused;
    if (sim_.take_author(late ? copy : unused, {creation.history, creation.revision}) != nullptr) return;
    if (late) return sim_.journal.count("excused: barrier held by a late request of the fallback");
    sim_.journal.violation("no hold explains revision " + std::to_string(creation.revision));
  }

  Simulation& sim_;
  std::vector<const CallRecord*> holds_;
  std::vector<const CallRecord*> releases_;
  std::vector<Moment> creations_;
  std::vector<Moment> deletions_;
};

}  // namespace

std::unique_ptr<Workload> make_barrier(Simulation& sim) { return std::make_unique<BarrierWorkload>(sim); }

}  // namespace sim::sdk
