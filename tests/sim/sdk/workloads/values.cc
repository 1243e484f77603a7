// Counter, plain leases, and reads and writes in bursts that the client combines into batches.
#include <algorithm>
#include <map>
#include <optional>

#include "conclave/nonblocking.h"
#include "sim/sdk/call.h"
#include "sim/sdk/workloads/workload.h"

namespace sim::sdk {

namespace {

namespace nonblocking = conclave::nonblocking;

// Each call adds its own ID, so the difference between two values identifies it.
class CounterWorkload final : public Workload {
 public:
  explicit CounterWorkload(Simulation& sim) : sim_(sim) {}

  void start(App& app) override {
    const auto counter = app.keep<conclave::Counter>(app.client(), kName);
    for (std::size_t i = 0; i < sim_.plan.callers(2); ++i) app.spawn(add(app, *counter));
  }

  // After the load, the counter stays deleted, so that late requests find it as the first add did.
  void tick() override {
    if (sim_.history().find(kName, sim_.history().revision()) == nullptr) return;
    if (!sim_.loading || sim_.injects(Fault::kDeleteKey, 3)) sim_.members->write({{kName}});
  }

  void check() override {
    std::map<const History*, std::map<std::int64_t, std::vector<const Change*>>> sums;  // by difference
    for (const History& history : sim_.members->histories()) {
      std::int64_t before = 0;
      for (const Change* change : history.changes(kName)) {
        const std::int64_t now = change->deleted ? 0 : std::stoll(change->value);
        if (!change->deleted) sums[&history][now - before].push_back(change);
        before = now;
      }
    }
    for (const Addition& addition : additions_) {
      const std::int64_t delta = std::stoll(addition.call->id);
      sim_.check_outcome(*addition.call, [&](const History& history) { return sums[&history][delta]; });
      const auto has_sum = [&](const History& history) {
        const std::vector<const Change*>& puts = sums[&history][delta];
        return !puts.empty() && std::stoll(puts.front()->value) == addition.sum;
      };
      if (addition.call->succeeded() && !sim_.in_any_history(has_sum))
        sim_.journal.violation(addition.call->describe() + " returned a wrong sum");
    }
  }

 private:
  static constexpr const char* kName = "counter";
  struct Addition {
    const CallRecord* call;
    std::int64_t sum = 0;
  };

  Task add(App& app, const conclave::Counter& counter) {
    while (sim_.loading) {
      co_await app.sleep_up_to(3s);
      Call<std::int64_t> call(app, "add");
      Addition& addition = additions_.emplace_back(Addition{&call.record()});
      nonblocking::add(counter, std::stoll(call.id()), call.options(),
                       call.done([&addition](const auto& sum) { addition.sum = sum.value_or(0); }));
      (void)co_await call;
    }
  }

  Simulation& sim_;
  std::deque<Addition> additions_;
};

class KeysWorkload final : public Workload {
 public:
  explicit KeysWorkload(Simulation& sim) : sim_(sim) {}

  void start(App& app) override {
    app.spawn(send_bursts(app));
    app.spawn(use_leases(app));
  }

  void check() override {
    for (const CallRecord* put : puts_)
      sim_.check_outcome(*put, [put](const History& history) { return history.puts("keys/", put->id); });
  }

 private:
  Task send_bursts(App& app) {
    while (sim_.loading) {
      co_await app.sleep_up_to(4s);
      for (std::uint64_t count = sim_.dice.one_in(4) ? sim_.dice.below(24) : 1; count > 0; --count) {
        const std::string key = "keys/" + std::to_string(sim_.dice.below(3));
        if (sim_.dice.one_in(2)) {
          put(app, key);
        } else {
          get(app, key);
        }
      }
      co_await app.sleep_up_to(4s);
    }
  }

  // The history has no leases, so a key stands for each.
  Task use_leases(App& app) {
    constexpr std::chrono::seconds kTtl{5};
    while (sim_.loading) {
      co_await app.sleep_up_to(4s);
      Call<conclave::Lease> grant(app, "grant_lease");
      nonblocking::grant_lease(app.client(), kTtl, grant.options(), grant.done());
      const auto lease = co_await grant;
      if (!lease) continue;
      if (lease->ttl != kTtl) sim_.journal.violation(grant.record().describe() + " returned a wrong TTL");

      const std::string key = "leased/" + grant.id();
      Call<conclave::PutResult> attach(app, "put");
      nonblocking::put(app.client(), key, "", {.lease = lease->id, .call = attach.options()}, attach.done());
      const auto attached = co_await attach;
      if (!attached) continue;

      Call<std::chrono::seconds> renew(app, "keep_lease_alive");
      nonblocking::keep_lease_alive(app.client(), lease->id, renew.options(), renew.done());
      const auto renewed = co_await renew;
      if (renewed && *renewed != kTtl) sim_.journal.violation(renew.record().describe() + " returned a wrong TTL");

      Call<conclave::LeaseInfo> read(app, "lease_time_to_live");
      nonblocking::lease_time_to_live(app.client(), lease->id, {.keys = true, .call = read.options()}, read.done());
      const auto info = co_await read;
      const bool restored = read.record().ended.history != grant.record().began.history;
      if (info && !restored && (info->ttl != kTtl || info->keys != std::vector<std::string>(1, key)))
        sim_.journal.violation(read.record().describe() + " described another lease");

      Call<void> revoke(app, "revoke_lease");
      nonblocking::revoke_lease(app.client(), lease->id, revoke.options(), revoke.done());
      const auto revoked = co_await revoke;
      const auto is_gone = [&key](const History& history, std::int64_t at) { return history.find(key, at) == nullptr; };
      if ((revoked || revoked.error().code == conclave::Code::kNotFound) &&
          !sim_.sometime_during(revoke.record(), is_gone))
        sim_.journal.violation(revoke.record().describe() + " left the lease's key");
    }
  }

  void put(App& app, const std::string& key) {
    const Call<conclave::PutResult> call(app, "put");
    const CallRecord& record = call.record();
    puts_.push_back(&record);
    nonblocking::put(
        app.client(), key, call.id(), {.call = call.options()}, call.done([=, this, &record](const auto& put) {
          const auto is_there = [&](const History& history) {
            const Change* stored = history.find(key, number(put->revision));
            return stored != nullptr && stored->revision == number(put->revision) && stored->value == record.id;
          };
          if (put && !sim_.in_any_history(is_there))
            sim_.journal.violation(record.describe() + " returned a wrong revision");
        }));
  }

  void get(App& app, const std::string& key) {
    const Call<std::optional<conclave::KeyValue>> call(app, "get");
    const CallRecord& record = call.record();
    nonblocking::get(app.client(), key, {.call = call.options()}, call.done([=, this, &record](const auto& read) {
      const auto was_current = [&](const History& history, std::int64_t revision) {
        const Change* stored = history.find(key, revision);
        return stored == nullptr ? !*read : *read && (*read)->value == stored->value;
      };
      if (read && !sim_.sometime_during(record, was_current)) sim_.journal.violation(record.describe() + " is stale");
    }));
  }

  Simulation& sim_;
  std::vector<const CallRecord*> puts_;
};

}  // namespace

std::unique_ptr<Workload> make_counter(Simulation& sim) { return std::make_unique<CounterWorkload>(sim); }
std::unique_ptr<Workload> make_keys(Simulation& sim) { return std::make_unique<KeysWorkload>(sim); }

}  // namespace sim::sdk
