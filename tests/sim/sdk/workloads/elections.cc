// Election, alone or followed by a LeaderView in every application.
#include <optional>
#include <utility>

#include "sim/sdk/workloads/holder.h"

namespace sim::sdk {

namespace {

using conclave::Leadership;

class ElectionWorkload : public HoldWorkload {
 public:
  ElectionWorkload(Simulation& sim, const std::string& name) : HoldWorkload(sim, name + "/"), name_(name) {}

  void check() override {
    HoldWorkload::check();
    for (const CallRecord* call : proclamations_)
      sim_.check_outcome(*call, [&](const History& history) { return proclamations_of(history, *call); });
    for (const CallRecord* call : campaigns_) check_no_late_key(*call);
  }

 protected:
  const std::string name_;

 private:
  Task take_turn(App& app, const conclave::Session& session) override {
    const conclave::Election election(session, name_);
    if (sim_.dice.one_in(4)) {
      co_await try_to_lead(app, election);
      co_return;
    }
    Call<Leadership> campaign(app, "campaign");
    campaigns_.push_back(&campaign.record());
    nonblocking::campaign(election, campaign.id(), campaign.options(), campaign.done());
    auto leadership = co_await campaign;
    if (leadership) co_await lead(app, *leadership, campaign.record());
  }

  Task try_to_lead(App& app, const conclave::Election& election) {
    Call<std::optional<Leadership>> call(app, "try_campaign");
    nonblocking::try_campaign(election, call.id(), call.options(), call.done());
    campaigns_.push_back(&call.record());
    auto leadership = co_await call;
    if (!leadership) co_return;
    if (*leadership) {
      co_await lead(app, **leadership, call.record());
    } else if (tasks_per_app_ == 1) {  // the history does not show the queue inside a session
      const Claim claim{.queue = name_ + "/"};
      ledger_.refused(app, call.record(), std::vector<Claim>(1, claim));
    }
  }

  Task lead(App& app, Leadership& leadership, const CallRecord& campaign) {
    const Claim claim{.queue = name_ + "/", .token = number(leadership.token())};
    const Holding holding(ledger_, app, leadership, campaign, std::vector<Claim>(1, claim));
    check_value(campaign, claim);

    for (std::uint64_t rounds = sim_.dice.below(3); rounds > 0; --rounds) {
      Call<void> call(app, "proclaim");
      proclamations_.push_back(&call.record());
      nonblocking::proclaim(leadership, call.id(), call.options(), call.done());
      (void)co_await call;
    }
    co_await work_under(app, leadership, holding.hold);
    if (sim_.dice.one_in(3)) co_return;  // the destructor resigns
    holding.hold.held = nullptr;
    Call<void> call(app, "resign");
    nonblocking::resign(leadership, call.options(), call.done());
    const auto resigned = co_await call;
    if (resigned) ledger_.released(call.record(), holding.hold);
  }

  void check_value(const CallRecord& campaign, const Claim& claim) {
    const auto has_own_value = [&](const History& history) {
      const Change* key = HoldLedger::key_of(history, claim);
      return key != nullptr && key->value == campaign.id;
    };
    if (!sim_.in_any_history(has_own_value))
      sim_.journal.violation(campaign.describe() + " leads with the value of another campaign");
  }

  // A campaign that fails may have created its key, which it then deletes in the background.
  void check_no_late_key(CallRecord campaign) {
    if (!campaign.succeeded()) campaign.outcome = CallRecord::Outcome::kUnknown;
    for (std::size_t index = 0; index < sim_.members->histories().size(); ++index) {
      const History& history = sim_.members->histories()[index];
      for (const Change* put : history.puts(name_ + "/", campaign.id)) {
        if (put->creates() && put->revision > history.restored_at &&
            !sim_.may_have_written(campaign, {index, put->revision}))
          sim_.journal.violation(campaign.describe() + " created " + put->key + " late");
      }
    }
  }

  // A commit of the fallback rewrites the leader's key with the same value, so only changes of the value count there.
  std::vector<const Change*> proclamations_of(const History& history, const CallRecord& call) {
    const std::string& id = call.id;
    std::vector<const Change*> puts;
    for (const Change* put : history.puts(name_ + "/", id)) {
      const Change* before = history.find(put->key, put->revision - 1);
      if (before == nullptr || (before->value == id && !sim_.plan.all_identified())) continue;
      puts.push_back(put);
      if (std::stoull(before->value) > std::stoull(id))
        sim_.journal.violation("proclaim " + id + " has undone the later " + before->value);
    }
    return puts;
  }

  std::vector<const CallRecord*> campaigns_;
  std::vector<const CallRecord*> proclamations_;
};

class LeaderViewWorkload final : public ElectionWorkload {
 public:
  explicit LeaderViewWorkload(Simulation& sim) : ElectionWorkload(sim, "followed") {}

  void start(App& app) override {
    ElectionWorkload::start(app);
    Follower& follower = followers_.emplace_back(Follower{.app = &app});
    const auto on_change = [&follower](const std::optional<conclave::Leader>& leader) { follower.notified = leader; };
    follower.view = app.keep<conclave::LeaderView>(
        conclave::LeaderView::open(app.client(), {.election = name_, .on_change = on_change}).or_throw());
  }

  void tick() override {
    ElectionWorkload::tick();
    for (Follower& follower : followers_) check_snapshot(follower);
  }

  // The operator campaigns last, so that a view that has stopped following cannot be right by chance.
  std::string why_unsettled() override {
    const std::string key = name_ + "/ffff";
    const auto keys = sim_.history().range(name_ + "/", sim_.history().revision());
    if (keys.empty()) sim_.members->write({{key, "0"}});
    if (keys.size() != 1 || keys[0]->key != key) return keys.empty() ? "no leader" : ElectionWorkload::why_unsettled();
    for (Follower& follower : followers_) {
      check_snapshot(follower);
      if (follower.app->ending()) continue;
      if (!follower.last.leader || follower.last.leader->key != key || follower.notified != follower.last.leader)
        return follower.app->name() + "'s view of the leader does not converge";
    }
    return {};
  }

 private:
  struct Follower {
    App* app = nullptr;
    std::weak_ptr<conclave::LeaderView> view = {};
    conclave::LeaderSnapshot last = {};
    std::optional<conclave::Leader> notified = std::nullopt;
  };

  void check_snapshot(Follower& follower) {
    if (follower.app->ending()) return;
    conclave::LeaderSnapshot now;
    follower.app->process.run_inside([&] { now = *follower.view.lock()->snapshot(); });
    const conclave::LeaderSnapshot before = std::exchange(follower.last, now);
    if (now.revision == before.revision && now.leader == before.leader) return;
    sim_.journal.count("leader view checked");
    const std::string view = follower.app->name() + "'s view of the leader at " + std::to_string(number(now.revision));
    if (now.revision < before.revision && now.resets == before.resets) sim_.journal.violation(view + " went back");
    const auto matches = [&](const History& history) {
      const auto keys = history.range(name_ + "/", number(now.revision));
      if (keys.empty() || !now.leader) return keys.empty() && !now.leader;
      return keys[0]->key == now.leader->key && keys[0]->value == now.leader->value &&
             keys[0]->created == number(now.leader->token);
    };
    if (!sim_.in_any_history(matches)) sim_.journal.violation(view + " is wrong");
  }

  std::deque<Follower> followers_;
};

}  // namespace

std::unique_ptr<Workload> make_election(Simulation& sim) { return std::make_unique<ElectionWorkload>(sim, "election"); }
std::unique_ptr<Workload> make_leader_view(Simulation& sim) { return std::make_unique<LeaderViewWorkload>(sim); }

}  // namespace sim::sdk
