// DoubleBarrier. A round opens with a put of the ready key, and its members are the waiters' keys at that revision.
#include <algorithm>
#include <set>

#include "conclave/nonblocking.h"
#include "sim/sdk/call.h"
#include "sim/sdk/workloads/sessions.h"
#include "sim/sdk/workloads/workload.h"

namespace sim::sdk {

namespace {

namespace nonblocking = conclave::nonblocking;

constexpr const char* kRounds = "rounds";
constexpr const char* kReady = "rounds/ready";
constexpr const char* kWaiters = "rounds/waiters/";

class DoubleBarrierWorkload final : public Workload {
 public:
  explicit DoubleBarrierWorkload(Simulation& sim)
      : sim_(sim), count_(2 + sim.dice.below(sim.plan.clients * participants_per_app() - 1)) {}

  void start(App& app) override {
    for (std::size_t i = 0; i < participants_per_app(); ++i) app.spawn(take_part(app, *app.keep<SessionSlot>(app)));
  }

  std::string why_unsettled() override {
    const auto keys = sim_.history().range(kWaiters, sim_.history().revision());
    return keys.empty() ? "" : "the key " + keys[0]->key + " is left";
  }

  void check() override {
    for (const History& history : sim_.members->histories()) {
      check_rounds(history);
      // The fallback continues without its marker if that is denied.
      if (sim_.plan.all_identified() || !sim_.plan.has(Fault::kRevokePermission)) check_created_once(history);
    }
  }

 private:
  // One call of enter().
  struct Entry {
    const CallRecord& call;
    std::set<std::int64_t> leases;  // its session's, before and after the call

    bool owns(const Change& key) const { return leases.contains(key.lease) && key.created > call.began.revision; }
  };

  // Each has its own session, by which the checks find its key.
  std::size_t participants_per_app() const { return std::min<std::size_t>(sim_.plan.callers(1), 4); }

  Task take_part(App& app, SessionSlot& slot) {
    while (sim_.loading) {
      co_await app.sleep_up_to(1s);
      co_await slot.renew();
      if (!slot.session) continue;
      const conclave::Session session = *slot.session;
      const conclave::DoubleBarrier barrier(session, kRounds, static_cast<int>(count_));
      Call<conclave::Presence> enter(app, "enter");
      Entry entry{enter.record(), {number(session.lease())}};
      enter.record().has_reason_to_wait = [this, entry] { return !is_inside(entry); };
      nonblocking::enter(barrier, enter.options(), enter.done());
      auto presence = co_await enter;
      if (!presence) continue;
      entry.leases.insert(number(session.lease()));
      const std::int64_t round = first_round(entry, enter.record().ended.revision);
      if (round == 0 && same_history(entry)) sim_.journal.violation(entry.call.describe() + " is in no round");

      co_await app.sleep_up_to(1s);
      if (sim_.dice.one_in(8)) continue;  // the destructor leaves
      Call<void> leave(app, "leave");
      nonblocking::leave(*presence, leave.options(), leave.done());
      const auto left = co_await leave;
      if (left && round != 0 && same_history(entry)) check_all_left(leave.record(), round);
    }
  }

  bool same_history(const Entry& entry) const { return entry.call.began.history == sim_.moment().history; }

  // Returns the revision that opened a round with a key of the entry, or zero.
  std::int64_t first_round(const Entry& entry, std::int64_t until) const {
    if (!same_history(entry)) return 0;
    const History& history = sim_.history();
    for (const Change* opening : history.puts(kReady, "")) {
      if (opening->revision <= entry.call.began.revision || opening->revision > until) continue;
      const auto keys = history.range(kWaiters, opening->revision);
      if (std::ranges::any_of(keys, [&entry](const Change* key) { return entry.owns(*key); })) return opening->revision;
    }
    return 0;
  }

  bool is_inside(const Entry& entry) const {
    const History& history = sim_.history();
    const Change* ready = history.find(kReady, history.revision());
    return ready != nullptr && std::ranges::any_of(history.range(kWaiters, history.revision()), [&](const Change* key) {
             return entry.owns(*key) && key->created < ready->revision;
           });
  }

  void check_all_left(const CallRecord& leave, std::int64_t round) {
    for (const Change* key : sim_.history().range(kWaiters, leave.ended.revision)) {
      if (key->created < round)
        sim_.journal.violation(leave.describe() + " returned while " + key->key + " was inside");
    }
  }

  void check_created_once(const History& history) {
    std::set<std::string> created;
    for (const Change* change : history.changes(kWaiters)) {
      if (!change->creates() || created.insert(change->key).second) continue;
      if (is_granted_again(history, *change)) {
        sim_.journal.count("excused: participant added by a late grant and a late enter of the fallback");
      } else {
        sim_.journal.violation("a late request created " + change->key + " again");
      }
    }
  }

  // Only the end of a lease deletes its spare markers.
  static bool is_granted_again(const History& history, const Change& key) {
    return std::ranges::any_of(history.changes("__commits/"), [&key](const Change* marker) {
      return marker->deleted && marker->lease == key.lease && marker->revision < key.revision;
    });
  }

  void check_rounds(const History& history) {
    std::int64_t opened = 0;  // the previous round; older keys have been counted for it
    for (const Change* opening : history.puts(kReady, "")) {
      const auto keys = history.range(kWaiters, opening->revision);
      const auto counted = std::ranges::count_if(keys, [opened](const Change* key) { return key->created < opened; });
      if (counted == std::ssize(keys)) continue;  // a repeated request
      const std::string round = "the round of revision " + std::to_string(opening->revision);
      if (counted > 0) sim_.journal.violation(round + " has a member of the previous round");
      if (!was_complete(history, opened, opening->revision)) sim_.journal.violation(round + " was never complete");
      sim_.journal.count("barrier round");
      opened = opening->revision;
    }
  }

  bool was_complete(const History& history, std::int64_t previous_round, std::int64_t round) const {
    for (std::int64_t revision = round; revision > previous_round; --revision) {
      const auto is_new = [previous_round](const Change* key) { return key->created > previous_round; };
      if (static_cast<std::size_t>(std::ranges::count_if(history.range(kWaiters, revision), is_new)) >= count_)
        return true;
    }
    return false;
  }

  Simulation& sim_;
  const std::size_t count_;
};

}  // namespace

std::unique_ptr<Workload> make_double_barrier(Simulation& sim) { return std::make_unique<DoubleBarrierWorkload>(sim); }

}  // namespace sim::sdk
