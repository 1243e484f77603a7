// Picks and expiry protection with default options, while instances, members and the callers' connections fail. These
// runs last minutes of virtual time, so they are not a workload. PickModel has the invariants of the views.
#include <gtest/gtest.h>

#include <algorithm>
#include <array>
#include <cstdio>
#include <cstdlib>
#include <deque>
#include <filesystem>
#include <functional>
#include <iterator>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "base/test_stride.h"
#include "conclave/nonblocking.h"
#include "sim/sdk/app.h"
#include "sim/sdk/pick_model.h"

namespace sim::sdk::picks_test {
namespace {

using conclave::Balancer;
using conclave::Discovery;
using conclave::DiscoveryOptions;

constexpr std::uint64_t kPickSeeds = 40;
constexpr Time kRecovery = 30s;  // a client needs less after a fault has healed
constexpr std::array kBalancers{Balancer::kRoundRobin, Balancer::kLeastPending, Balancer::kRandom,
                                Balancer::kConsistentHash};

struct Program : App {
  using App::App;
  bool crashed = false;
  Time faulty_until = -1h;
};

struct Host : Program {
  using Program::Program;
  bool runs() const { return !crashed && !leaving; }

  std::string id;
  std::optional<conclave::Registration>* registration = nullptr;
  bool healthy = true;  // the result of its check
  bool flaky = false;   // calls fail, although its check passes
  bool leaving = false;
};

struct Caller : Program {
  Caller(Simulation& simulation, std::size_t number, const DiscoveryOptions& chosen)
      : Program(simulation, number), options(chosen), model(simulation, name(), chosen) {}

  const DiscoveryOptions options;
  PickModel model;
  const Discovery* view = nullptr;
};

// One service with its instances and callers. No call blocks, so that run_for() sees every step.
class Site {
 public:
  explicit Site(const Members::Options& cluster)
      : sim({.cluster = cluster, .faults = {Fault::kKillMember}, .endpoints = cluster.size}) {
    sim.members->on_commit = [this](const Commit& commit) { on_commit(commit); };
  }
  ~Site() {
    sim.members->on_commit = [](const Commit&) {};
    const auto end = [this](Program& program) {
      program.resume();
      program.process.cut_off = false;
      program.end();
      while (!program.ended()) sim.scheduler.step();
    };
    std::ranges::for_each(callers, end);
    std::ranges::for_each(hosts, end);
    sim.scheduler.stop_all();
  }
  Site(const Site&) = delete;
  Site& operator=(const Site&) = delete;

  Time now() const { return sim.scheduler.now(); }

  Caller& add_caller(DiscoveryOptions options) {
    options.service = "pay";
    Caller& caller = callers.emplace_back(sim, hosts.size() + callers.size(), options);
    caller.process.run_inside(
        [&] { caller.view = caller.keep<Discovery>(Discovery::open(caller.client(), options).or_throw()).get(); });
    return caller;
  }

  Host& add_host(conclave::ServiceOptions options = {}) {
    Host& host = hosts.emplace_back(sim, hosts.size() + callers.size());
    host.id = options.id = options.id.empty() ? host.name() : options.id;
    options.service = "pay";
    options.address = host.name();
    options.port = 80;
    options.health.check = [&host] { return host.healthy ? conclave::Health() : conclave::Health::critical("test"); };
    host.process.run_inside([&] {
      const auto registry = host.keep<conclave::Registry>(host.client());
      host.registration = host.keep<std::optional<conclave::Registration>>(registry->add(options).or_throw()).get();
    });
    newest_[host.id] = &host;
    return host;
  }

  void crash(Program& program) {
    note(program.name() + " crashes");
    program.pause();
    program.crashed = program.process.cut_off = true;
  }

  void cut_off(Program& program, Time time) {
    if (program.process.cut_off) return;
    note(program.name() + " is cut off for " + std::to_string(time / 1ms) + " ms");
    program.process.cut_off = true;
    program.faulty_until = now() + time;
    sim.after(time, [&program] { program.process.cut_off = program.crashed; });
  }

  void deregister(Host& host) {
    note(host.name() + " deregisters");
    host.leaving = true;
    host.post({}, [&host, drains = sim.dice.one_in(2)] {
      if (!drains) return host.registration->reset();
      conclave::nonblocking::drain(**host.registration, {}, [](const conclave::Status&) {});
    });
  }

  // Strikes one member, or all.
  void fail_members(Time time) {
    if (now() < members_faulty_until_ + 1s) return;
    members_faulty_until_ = now() + time;
    const bool freezes = sim.dice.one_in(4);
    const auto fault =
        freezes ? &Members::freeze : sim.dice.pick({&Members::kill, &Members::power_off, &Members::isolate});
    const std::size_t size = sim.plan.cluster.size;
    const std::size_t chosen = sim.dice.one_in(3) ? size : sim.dice.below(size);
    for (std::size_t member = 0; member < size; ++member) {
      if (chosen != size && chosen != member) continue;
      note("m" + std::to_string(member) + " fails for " + std::to_string(time / 1ms) + " ms");
      sim.network.hold_requests(member, freezes);
      std::invoke(fault, *sim.members, member);
      sim.after(time, [this, member] {
        sim.members->recover(member);
        sim.network.hold_requests(member, false);
      });
    }
  }

  void run_for(Time time) {
    const Time end = now() + time;
    while (now() < end && !sim.journal.failed()) {
      bool due = false;
      sim.after(std::min<Time>(end - now(), 250ms), [&due] { due = true; });
      while (!due) {
        sim.scheduler.step();
        for_each_caller([](Caller& caller) { caller.model.observe(*caller.view); });
      }
      for_each_caller([this](Caller& caller) {
        caller.model.check_list();
        check_current(caller);
        for (int i = 0; i < 3; ++i) call(caller, random_pick());
      });
    }
  }

  void run_until_healed() {
    Time end = members_faulty_until_;
    for (const Host& host : hosts) end = std::max(end, host.faulty_until);
    for (const Caller& caller : callers) end = std::max(end, caller.faulty_until);
    run_for(std::max(end - now(), Time()) + 1s);
  }

  // Returns how often each ID was picked. A pick that fails counts for the empty ID.
  std::map<std::string, int> hundred_picks(Caller& caller) {
    std::map<std::string, int> picked;
    caller.process.run_inside([&] {
      for (int i = 0; i < 100; ++i) {
        const bool needs_key = caller.options.balancer == Balancer::kConsistentHash;
        const auto pick = caller.view->pick({.hash_key = needs_key ? std::to_string(i) : ""});
        ++picked[pick ? pick->instance().id : ""];
      }
    });
    return picked;
  }

  // Call when all faults have long healed.
  void check_settled() {
    for (const auto& [id, host] : newest_) {
      const Change* record = sim.history().find(PickModel::kRecords + id, sim.history().revision());
      if ((record != nullptr) != host->runs())
        sim.journal.violation(id + (host->runs() ? " runs, but is not registered" : " has ended, but is registered"));
      if (record != nullptr && (record->value.find("critical") == std::string::npos) != host->healthy)
        sim.journal.violation(id + " is registered with the wrong health");
    }
    for_each_caller([this](Caller& caller) {
      if (std::ranges::any_of(caller.model.list().instances, &conclave::Instance::expiry_protected))
        sim.journal.violation(caller.name() + " still protects an instance");
    });
  }

  bool is_newest(const Host& host) const { return newest_.at(host.id) == &host; }

  Simulation sim;
  std::deque<Host> hosts;
  std::deque<Caller> callers;

 private:
  void note(const std::string& text) const { sim.journal.note("fault: " + text); }

  template <class Action>
  void for_each_caller(const Action& action) {
    for (Caller& caller : callers) {
      if (!caller.crashed) caller.process.run_inside([&] { action(caller); });
    }
  }

  bool undisturbed(const Program& program) const {
    return !program.crashed && now() > std::max(program.faulty_until, members_faulty_until_) + kRecovery;
  }

  // The model takes a deletion without the draining mark for an expiry, so this checks that the mark is written.
  void on_commit(const Commit& commit) {
    for (const Change& change : commit.changes) {
      if (!change.key.starts_with(PickModel::kRecords)) continue;
      record_changes_[now()] = commit.revision;
      if (!change.deleted || PickModel::is_draining(change)) continue;
      const auto wrote = [&](const Host& host) {
        return change.value.find(R"("address":")" + host.name() + '"') != std::string::npos;
      };
      const auto host = std::ranges::find_if(hosts, wrote);
      if (host == hosts.end() || undisturbed(*host))
        sim.journal.violation(change.key + " was deleted without a fault, and without draining");
    }
  }

  // The model judges a view at its own revision, so this checks that the revision is recent.
  void check_current(const Caller& caller) {
    const auto later = record_changes_.upper_bound(now() - 1s);
    if (!undisturbed(caller) || later == record_changes_.begin()) return;
    if (number(caller.model.list().revision) < std::prev(later)->second)
      sim.journal.violation(caller.name() + " lags without a fault");
  }

  conclave::PickOptions random_pick() {
    conclave::PickOptions options;
    if (sim.dice.one_in(4)) options.hash_key = std::to_string(sim.dice.below(20));
    if (sim.dice.one_in(4)) options.filter.version = sim.dice.pick({"1", "2"});
    if (!sim.dice.one_in(4)) return options;
    for (const auto& [id, host] : newest_) {
      if (sim.dice.one_in(2)) options.exclude.push_back(id);
    }
    return options;
  }

  void call(Caller& caller, conclave::PickOptions options) {
    if (caller.options.balancer == Balancer::kConsistentHash && options.hash_key.empty()) options.hash_key = "key";
    auto pick = caller.view->pick(options);
    caller.model.check_pick(options, pick ? &pick->instance() : nullptr);
    if (!pick) return;
    const auto host = newest_.find(pick->instance().id);
    const bool fails = host != newest_.end() && (host->second->crashed || host->second->flaky);
    if (fails) pick->failed();
    caller.model.note_call(pick->instance().id, fails);
  }

  std::map<std::string, Host*> newest_;          // by ID
  std::map<Time, std::int64_t> record_changes_;  // their revisions
  Time members_faulty_until_ = -1h;
};

class RandomRun {
 public:
  RandomRun(std::uint64_t seed, std::string cache_file)
      : site_({.seed = seed, .size = seed % 3 == 0 ? 3U : 1U, .etcd_features = seed % 4 == 0}),
        cache_file_(std::move(cache_file)) {}

  Report run() {
    site_.add_caller(random_options({.cache_file = cache_file_}));
    site_.add_caller(random_options({.filter = {.version = dice_.pick({"", "1", "2"})}}));
    site_.run_for(1s);
    start_hosts();
    for (const Time end = site_.now() + 150s; site_.now() < end && !site_.sim.journal.failed();) {
      site_.run_for(dice_.spread(500ms, 20s));
      act();
    }
    site_.run_until_healed();
    if (dice_.one_in(2)) restart_from_cache();
    site_.run_for(kRecovery + 75s);  // a crashed instance expires, and its protection ends
    site_.check_settled();
    return site_.sim.journal.report;
  }

 private:
  DiscoveryOptions random_options(DiscoveryOptions options) {
    options.balancer = kBalancers.at(dice_.below(kBalancers.size()));
    options.zone = dice_.pick({"", "east", "west"});
    return options;
  }

  std::vector<Host*> running(std::uint64_t percent = 100) {
    std::vector<Host*> chosen;
    for (Host& host : site_.hosts) {
      if (host.runs() && dice_.percent(percent)) chosen.push_back(&host);
    }
    return chosen;
  }

  // Half of the replacements have the ID of a crashed instance.
  void start_hosts() {
    while (running().size() < size_) {
      conclave::ServiceOptions options{.version = dice_.pick({"1", "2"}),
                                       .zone = dice_.pick({"east", "west"}),
                                       .weight = dice_.pick({0, 1, 100, 100, 100, 100, 100, 1000})};
      for (const Host& host : site_.hosts) {
        if (host.crashed && site_.is_newest(host) && options.id.empty() && dice_.one_in(2)) options.id = host.id;
      }
      site_.add_host(options).flaky = dice_.one_in(6);
    }
  }

  void act() {
    const std::vector<Host*> all = running();
    if (all.empty() && dice_.one_in(2)) return start_hosts();
    std::vector<Host*> victims = running(dice_.pick({70U, 100U}));
    if (dice_.one_in(2) && !all.empty()) victims = {all[dice_.below(all.size())]};
    const Time time = dice_.between(1s, 40s);
    switch (dice_.below(10)) {
      case 0:
      case 1:
        for (Host* host : victims) site_.crash(*host);
        return;
      case 2:
        for (Host* host : victims) site_.cut_off(*host, time + dice_.between(0s, 5s));
        return;
      case 3:
        for (Host* host : victims) site_.deregister(*host);
        return;
      case 4:
        for (Host* host : victims) host->healthy = !host->healthy;
        return;
      case 5:
        return site_.fail_members(time / 2);
      case 6:
        return site_.cut_off(site_.callers[dice_.below(2)], time);
      case 7:
        return write_gateway_record();
      default:
        return start_hosts();
    }
  }

  // As a gateway writes it, depending on whether a prober runs the check.
  void write_gateway_record() {
    if (!has_gateway_) return;
    const std::string record = R"({"v":1,"address":"h","port":1,"version":"1","zone":"east")";
    const char* rest = dice_.one_in(3) ? "}" : R"(,"health":{"level":"warning"},"health_unknown":true})";
    site_.sim.members->write({{std::string(PickModel::kRecords) + "probed", record + rest}});
  }

  // No record expires while the new view connects, because the model cannot tell when it has read its first list.
  void restart_from_cache() {
    if (dice_.one_in(2)) {
      for (Host* host : running(80)) site_.crash(*host);
      site_.run_for(12s);
    }
    Caller& earlier = site_.callers.front();
    while (site_.now() < earlier.model.changed_at() + 2s && !site_.sim.journal.failed()) site_.run_for(1s);  // saved
    if (site_.sim.journal.failed()) return;
    site_.crash(earlier);
    for (Host* host : running(dice_.pick({0U, 50U, 100U}))) site_.crash(*host);
    Caller& caller = site_.add_caller(earlier.options);
    site_.cut_off(caller, kRecovery);
    caller.model.inherit(earlier.model, caller.faulty_until);
    site_.run_for(kRecovery - 1s);
    if (caller.model.list().source != conclave::ViewSource::kDisk)
      site_.sim.journal.violation(caller.name() + " has not read its cache file");
  }

  Site site_;
  Dice& dice_ = site_.sim.dice;
  const std::string cache_file_;
  const std::size_t size_ = 2 + dice_.below(7);
  const bool has_gateway_ = dice_.one_in(3);
};

std::uint64_t number_setting(const char* name, std::uint64_t otherwise) {
  const char* text = std::getenv(name);
  return text != nullptr ? std::stoull(text) : otherwise;
}

TEST(Picks, FollowTheModelUnderRandomFaults) {
  const std::uint64_t first = number_setting("CONCLAVE_SIM_FIRST", 1);
  const std::uint64_t seeds = number_setting("CONCLAVE_SIM_SEEDS", sample_size(kPickSeeds));
  std::uint64_t failures_left = number_setting("CONCLAVE_SIM_FAILURES", 1);
  std::string directory = ::testing::TempDir() + "conclave-picks-XXXXXX";
  ASSERT_NE(::mkdtemp(directory.data()), nullptr);
  Coverage coverage;
  for (std::uint64_t seed = first; seed < first + seeds && failures_left > 0; ++seed) {
    const Report report = RandomRun(seed, directory + "/" + std::to_string(seed)).run();
    for (const auto& [situation, count] : report.coverage) coverage[situation] += count;
    if (report.violation.empty()) continue;
    ADD_FAILURE() << report.violation << ": seed " << seed;
    --failures_left;
  }
  std::filesystem::remove_all(directory);
  for (const auto& [situation, count] : coverage)
    std::printf("%9s %s\n", std::to_string(count).c_str(), situation.c_str());
  if (seeds < kPickSeeds || HasFailure()) return;
  for (const char* situation :
       {"cached instance protected", "deregistration", "deregistration after an outage", "expiry",
        "expiry after an outage", "expiry of all", "expiry of most", "no instance to pick",
        "other zone preferred to a standby", "pick beside an ejected instance", "pick from a cache file",
        "protected instance picked", "standby instance picked as the only match", "unknown health cached"})
    EXPECT_TRUE(coverage.contains(situation)) << situation;
}

// Four instances, and a caller for each balancer. The first instance is outside the callers' zone.
void start_four(Site& site) {
  for (const Balancer balancer : kBalancers) site.add_caller({.balancer = balancer, .zone = "east"});
  site.run_for(1s);
  for (const char* id : {"a", "b", "c", "d"}) site.add_host({.id = id, .zone = site.hosts.empty() ? "west" : "east"});
  site.run_for(5s);
}

using Picked = std::map<std::string, int>;

TEST(Scenario, OnlyTheSurvivorIsPickedAfterThreeOfFourInstancesCrash) {
  Site site({});
  start_four(site);
  for (const std::size_t host : {1U, 2U, 3U}) site.crash(site.hosts[host]);
  site.run_for(10s + 15s);
  for (Caller& caller : site.callers) {
    EXPECT_EQ(caller.model.list().instances.size(), 4U);
    EXPECT_EQ(site.hundred_picks(caller), (Picked{{"a", 100}}));
  }
  EXPECT_EQ(site.sim.journal.report.violation, "");
}

TEST(Scenario, InstancesThatAllExpireArePickedForAMinute) {
  Site site({});
  start_four(site);
  for (Host& host : site.hosts) site.cut_off(host, 90s);
  site.run_for(65s);  // they have expired after 6.7 to 10 s
  for (Caller& caller : site.callers) {
    const Picked picked = site.hundred_picks(caller);
    EXPECT_TRUE(picked.size() == 3 && !picked.contains("") && !picked.contains("a"));
  }
  site.run_for(7s);
  for (Caller& caller : site.callers) EXPECT_EQ(site.hundred_picks(caller), (Picked{{"", 100}}));
  site.run_for(18s + kRecovery);
  site.check_settled();
  EXPECT_EQ(site.sim.journal.report.violation, "");
}

}  // namespace
}  // namespace sim::sdk::picks_test
