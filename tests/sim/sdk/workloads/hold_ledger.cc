#include "sim/sdk/workloads/hold_ledger.h"

#include <algorithm>
#include <map>
#include <utility>

namespace sim::sdk {

namespace {

constexpr Time kFiringTimeMax = 500ms;  // from held() turning false to lost()
constexpr Time kDeletionNoticeMax = 1s;

// The other keys below a name are a semaphore's limit, markers and witnesses.
bool is_contender(const Change& key) { return !key.key.ends_with("/limit") && !key.key.ends_with("--0"); }

bool is_reader(const Change& key) { return key.key.find("/read/") != std::string::npos; }

Time running_time(const App& app) { return app.sim.scheduler.now() - app.time_paused(); }

}  // namespace

const Change* HoldLedger::key_of(const History& history, const Claim& claim) {
  if (claim.token < 2 || claim.token > history.revision()) return nullptr;
  for (const Change& change : history.commit(claim.token).changes) {
    if (change.creates() && change.key.starts_with(claim.queue) && is_contender(change)) return &change;
  }
  return nullptr;
}

std::vector<const Change*> HoldLedger::contenders(const History& history, const std::string& queue,
                                                  std::int64_t revision) const {
  std::vector<const Change*> keys = history.range(queue, revision);
  std::erase_if(keys, [](const Change* key) { return !is_contender(*key); });
  return keys;
}

bool HoldLedger::holds_at(const History& history, const Claim& claim, std::int64_t revision) const {
  std::size_t ahead = 0;
  for (const Change* key : contenders(history, claim.queue, revision)) {
    if (key->created == claim.token) return ahead < claim.limit;
    ahead += !claim.shared || !is_reader(*key);
  }
  return false;
}

// A restore ends the guarantees for the holds that began before it.
bool HoldLedger::is_held(const Hold& hold) const {
  if (!hold.held || hold.acquisition->began.history != sim_.moment().history) return false;
  bool held = false;
  hold.app->process.run_inside([&] { held = hold.held(); });
  return held;
}

Hold& HoldLedger::granted(Hold given) {
  Hold& hold = holds_.emplace_back(std::move(given));
  for (const Claim& claim : hold.claims) {
    check_grant(hold, claim);
    const Change* key = key_of(sim_.history(), claim);
    const Change* deletion = key != nullptr ? sim_.history().deletion(key->key, claim.token) : nullptr;
    if (deletion != nullptr) on_deletion(hold, *deletion, sim_.history().commit(deletion->revision).by_operator);
  }
  for (const Claim& claim : hold.claims) check_exclusion(hold, claim);
  return hold;
}

void HoldLedger::check_grant(const Hold& hold, const Claim& claim) {
  const CallRecord& call = *hold.acquisition;
  const auto holds = [&](const History& history, std::int64_t revision) { return holds_at(history, claim, revision); };
  if (!sim_.sometime_during(call, holds))
    sim_.journal.violation(call.describe() + " with token " + std::to_string(claim.token) + " never had its turn");
  if (call.began.history != call.ended.history) return;
  if (claim.token <= call.began.revision && !is_unused_twin(hold, claim))
    sim_.journal.violation(call.describe() + " adopted a key older than the call");
  if (!holds(sim_.history(), claim.token)) sim_.journal.count("hold granted after waiting");
}

// A call of the same millisecond sends the same value. If it has failed, the key that it created is as good.
bool HoldLedger::is_unused_twin(const Hold& hold, const Claim& claim) const {
  const auto has_token = [&](const Hold& other) {
    return &other != &hold && std::ranges::count(other.claims, claim.token, &Claim::token) > 0;
  };
  const CallRecord& call = *hold.acquisition;
  const auto is_twin = [&call, &claim](const CallRecord& other) {
    return other.process == call.process && !other.succeeded() && other.unanswered &&
           other.began.revision < claim.token && other.began.time <= call.began.time &&
           other.began.time / 1ms == call.began.time / 1ms;
  };
  return std::ranges::any_of(sim_.calls, is_twin) && std::ranges::none_of(holds_, has_token);
}

void HoldLedger::check_exclusion(const Hold& hold, const Claim& claim) {
  if (hold.revoked || !is_held(hold)) return;
  std::size_t others = 0;
  for (const Hold& other : holds_) {
    if (&other == &hold || other.revoked || !is_held(other)) continue;
    others += std::ranges::any_of(other.claims, [&claim](const Claim& theirs) {
      return theirs.queue == claim.queue && !(theirs.shared && claim.shared);
    });
  }
  if (others >= claim.limit) sim_.journal.violation(hold.acquisition->describe() + " is one holder too many");
}

void HoldLedger::refused(const App& app, const CallRecord& call, const std::vector<Claim>& claims) {
  // A destroyed Lock keeps its session's turn until its pending commits have ended.
  const auto was_pending = [&](const FencedCommit& commit) {
    return commit.hold->app == &app &&
           (commit.call->outcome == CallRecord::Outcome::kPending || commit.call->ended.time >= call.began.time);
  };
  if (std::ranges::any_of(commits_, was_pending)) return;
  const auto taken = [&](const History& history, std::int64_t revision) {
    return std::ranges::any_of(claims, [&](const Claim& claim) {
      const auto excludes = [&claim](const Change* key) { return !claim.shared || !is_reader(*key); };
      const auto others = std::ranges::count_if(contenders(history, claim.queue, revision), excludes);
      return static_cast<std::size_t>(others) >= claim.limit;
    });
  };
  sim_.journal.count("try_lock refused");
  if (!sim_.sometime_during(call, taken)) sim_.journal.violation(call.describe() + " refused a free lock");
}

void HoldLedger::released(const CallRecord& call, const Hold& hold) {
  if (hold.acquisition->began.history != call.ended.history) return;
  for (const Claim& claim : hold.claims) {
    const Change* key = key_of(sim_.history(), claim);
    if (key != nullptr && sim_.history().deletion(key->key, claim.token) == nullptr)
      sim_.journal.violation(call.describe() + " left its key " + key->key);
  }
}

void HoldLedger::on_commit(const Commit& commit) {
  for (const Change& change : commit.changes) {
    if (!change.deleted || !change.key.starts_with(root_) || !is_contender(change)) continue;
    for (Hold& hold : holds_) {
      const auto owns = [&change](const Claim& claim) {
        return claim.token == change.created && change.key.starts_with(claim.queue);
      };
      if (hold.held && std::ranges::any_of(hold.claims, owns)) on_deletion(hold, change, commit.by_operator);
    }
  }
}

void HoldLedger::on_deletion(Hold& hold, const Change& deletion, bool by_operator) {
  if (by_operator || sim_.revoked_leases.contains(deletion.lease)) {
    hold.revoked = true;
    if (sim_.plan.reliable() && !hold.lost_by) hold.lost_by = running_time(*hold.app) + kDeletionNoticeMax;
  } else if (!hold.revoked && is_held(hold)) {
    sim_.journal.violation(hold.acquisition->describe() + " still holds " + deletion.key + ", which revision " +
                           std::to_string(deletion.revision) + " has deleted");
  }
}

void HoldLedger::check_loss_signal(Hold& hold) {
  if (!hold.held || hold.app->ending()) return;
  if (hold.due && sim_.scheduler.now() >= *hold.due) {
    sim_.journal.count("max_hold ended");
    if (is_held(hold)) sim_.journal.violation(hold.acquisition->describe() + " is held beyond its max_hold");
  }
  if (hold.lost.stop_requested()) {
    sim_.journal.count("hold lost");
    hold.held = nullptr;
    return;
  }
  bool held = false;
  hold.app->process.run_inside([&] { held = hold.held(); });
  if (!held && !hold.lost_by) hold.lost_by = running_time(*hold.app) + kFiringTimeMax;
  if (hold.lost_by && running_time(*hold.app) > *hold.lost_by)
    sim_.journal.violation(hold.acquisition->describe() + " is lost, but lost() has not fired");
}

void HoldLedger::delete_key(const Hold& hold) {
  const Claim& claim = hold.claims[sim_.dice.below(hold.claims.size())];
  if (const Change* key = key_of(sim_.history(), claim)) sim_.members->write({{key->key}});
}

void HoldLedger::tick() {
  for (Hold& hold : holds_) check_loss_signal(hold);
  const auto keys = contenders(sim_.history(), root_, sim_.history().revision());
  if (keys.empty()) return;
  const Change& key = *keys[sim_.dice.below(keys.size())];
  if (sim_.injects(Fault::kDeleteKey, 15)) sim_.members->write({{key.key}});
  if (sim_.injects(Fault::kEndSession, 20)) {
    sim_.revoked_leases.insert(key.lease);
    sim_.members->revoke(key.lease);
  }
}

std::string HoldLedger::why_unsettled() const {
  for (const Change* key : sim_.history().range(root_, sim_.history().revision())) {
    if (!key->key.ends_with("/limit")) return "the key " + key->key + " is left";
  }
  return {};
}

void HoldLedger::check() {
  for (const FencedCommit& commit : commits_) {
    sim_.check_outcome(*commit.call, [&](const History& history) { return history.puts(data_key(), commit.call->id); });
  }
  for (const History& history : sim_.members->histories()) check_commits(history);
}

void HoldLedger::check_commits(const History& history) {
  std::map<std::string, const FencedCommit*> by_id;
  for (const FencedCommit& commit : commits_) by_id[commit.call->id] = &commit;
  std::map<std::string, std::int64_t> fences;  // by queue: the token of the last exclusive holder that committed
  for (const Change* put : history.changes(data_key())) {
    const FencedCommit& commit = *by_id.at(put->value);
    const auto rewrites = [this](const Change& change) { return !change.deleted && change.key != data_key(); };
    if (commit.hold->acquisition->identified && std::ranges::any_of(history.commit(put->revision).changes, rewrites))
      sim_.journal.violation(commit.call->describe() + " wrote a key of its lock");
    if (commit.hold->due && commit.call->began.time >= *commit.hold->due)
      sim_.journal.violation(commit.call->describe() + " began after its max_hold, and was applied");
    for (const Claim& claim : commit.hold->claims) {
      if (!holds_at(history, claim, put->revision - 1))
        sim_.journal.violation(commit.call->describe() + " was applied without holding " + claim.queue);
      if (claim.token < fences[claim.queue])
        sim_.journal.violation(commit.call->describe() + " was applied after a commit with a higher token");
      if (!claim.shared && claim.limit == 1) fences[claim.queue] = claim.token;
    }
  }
}

}  // namespace sim::sdk
