// Watch and subscribe(), over keys that the operator changes.
#include <algorithm>
#include <utility>

#include "conclave/nonblocking.h"
#include "sim/sdk/call.h"
#include "sim/sdk/workloads/watch_check.h"
#include "sim/sdk/workloads/workload.h"

namespace sim::sdk {

namespace {

namespace nonblocking = conclave::nonblocking;
using conclave::Code;
using conclave::Watch;

class WatchWorkload final : public Workload {
 public:
  explicit WatchWorkload(Simulation& sim) : sim_(sim) {}

  void start(App& app) override {
    for (std::uint64_t tasks = 1 + sim_.dice.below(3); tasks > 0; --tasks) app.spawn(watch_repeatedly(app));
    if (sim_.plan.has(Fault::kLargeMessage)) app.keep<Watch>(Watch::open(app.client(), {.key = "large"}).or_throw());
  }

  void tick() override {
    if (!sim_.loading) return;
    for (std::uint64_t writes = sim_.dice.below(3); writes > 0; --writes) sim_.members->write(random_edits());
    // It ends the watches of that key, and must affect no other.
    if (!wrote_large_ && sim_.injects(Fault::kLargeMessage, 30)) {
      wrote_large_ = true;
      sim_.members->write({{"large", std::string(kWatchMessageBytesMax * 4 / 5, 'x')}});
    }
  }

 private:
  std::vector<Edit> random_edits() {
    std::vector<Edit> edits;
    for (const char* key : {"watched/a/1", "watched/a/2", "watched/b/1", "watched/b/2"}) {
      if (!sim_.dice.one_in(3)) continue;
      edits.push_back({key, sim_.dice.one_in(4) ? std::nullopt : std::optional(std::to_string(++values_))});
    }
    return edits;
  }

  conclave::WatchOptions random_options(bool needs_start) {
    Dice& dice = sim_.dice;
    conclave::WatchOptions options{.key = dice.pick({"watched/", "watched/a/"}), .prefix = true};
    const auto back = static_cast<std::int64_t>(dice.pick({0, 0, 3, 20}));
    if (needs_start || !dice.one_in(4))
      options.from = conclave::Revision{std::max<std::int64_t>(2, sim_.history().revision() + 1 - back)};
    options.prev_kv = dice.one_in(3);
    options.relist = dice.one_in(3);
    if (!options.relist && dice.one_in(4)) (dice.one_in(2) ? options.puts : options.deletes) = false;
    return options;
  }

  Task watch_repeatedly(App& app) {
    while (sim_.loading) {
      co_await app.sleep_up_to(500ms);
      const bool subscribes = sim_.dice.one_in(4);
      WatchCheck check(sim_, app.name() + "'s watch " + std::to_string(++watches_), random_options(subscribes));
      const Time until = sim_.scheduler.now() + sim_.dice.spread(200ms, 30s);
      if (subscribes) {
        co_await subscribe(app, check, until);
      } else {
        co_await read(app, check, until);
      }
    }
  }

  // A watch that is open when the load ends must catch up.
  bool continues(const WatchCheck& check, Time until) const {
    return sim_.loading ? sim_.scheduler.now() < until : !check.caught_up();
  }

  Task read(App& app, WatchCheck& check, Time until) {
    Watch watch = Watch::open(app.client(), check.options()).or_throw();
    std::optional<Position> own_write;
    if (check.options().from == conclave::Revision{} && sim_.dice.one_in(2)) {
      Call<conclave::PutResult> call(app, "put");
      const conclave::PutOptions options{.call = call.options()};
      nonblocking::put(app.client(), "watched/a/1", call.id(), options, call.done());
      const auto written = co_await call;
      const CallRecord& record = call.record();
      if (written && record.began.history == record.ended.history)
        own_write = {record.ended.history, number(written->revision)};
    }
    for (bool ready = check.options().from != conclave::Revision{}; !ready;) {
      Call<void> call(app, "wait_ready");
      nonblocking::wait_ready(watch, call.options(), call.done());
      const auto waited = co_await call;
      if (!waited && has_ended(waited.error())) co_return;
      ready = waited.has_value();
      if (ready) check.on_ready(own_write);
    }
    while (continues(check, until)) {
      if (sim_.dice.one_in(20)) co_await app.sleep_up_to(2s);
      if (sim_.dice.one_in(10)) watch.request_progress();
      Call<conclave::WatchBatch> call(app, "next");
      call.record().has_reason_to_wait = [&app, &check] { return !app.ending() && check.caught_up(); };
      nonblocking::next(watch, call.options(), call.done());
      const auto batch = co_await call;
      if (batch) check.on_batch(*batch);
      if (!batch && has_ended(batch.error())) co_return;
    }
  }

  Task subscribe(App& app, WatchCheck& check, Time until) {
    bool ended = false;
    const auto on_end = [&](const conclave::Error& error) { ended = app.ending() || has_ended(error); };
    const auto subscription =
        conclave::subscribe(app.client(), check.options(), std::bind_front(&WatchCheck::on_batch, &check), on_end);
    while (!ended && continues(check, until)) co_await app.sleep_up_to(2s);
  }

  bool has_ended(const conclave::Error& error) {
    if (error.code == Code::kDeadlineExceeded || error.code == Code::kCancelled) return false;
    if (error.code != Code::kPermissionDenied || !sim_.plan.has(Fault::kRevokePermission))
      sim_.journal.violation("a watch has ended: " + to_string(error));
    return true;
  }

  Simulation& sim_;
  std::uint64_t watches_ = 0;
  std::uint64_t values_ = 0;
  bool wrote_large_ = false;
};

}  // namespace

std::unique_ptr<Workload> make_watch(Simulation& sim) { return std::make_unique<WatchWorkload>(sim); }

}  // namespace sim::sdk
