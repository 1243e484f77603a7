// Queue and PriorityQueue. Each item's value is the ID of its push.
#include <algorithm>
#include <map>
#include <optional>
#include <type_traits>

#include "conclave/nonblocking.h"
#include "sim/sdk/call.h"
#include "sim/sdk/workloads/workload.h"

namespace sim::sdk {

namespace {

namespace nonblocking = conclave::nonblocking;

template <class Queue>
class QueueWorkload final : public Workload {
 public:
  QueueWorkload(Simulation& sim, const std::string& name) : sim_(sim), name_(name), items_(name + "/") {}

  void start(App& app) override {
    const auto queue = app.keep<Queue>(app.client(), name_);
    for (std::size_t i = 0; i < sim_.plan.callers(1); ++i) {
      app.spawn(produce(app, *queue));
      app.spawn(consume(app, *queue));
    }
  }

  void check() override {
    for (const CallRecord* push : pushes_) {
      sim_.check_outcome(*push, [&](const History& history) { return history.puts(items_, push->id); });
    }
    std::vector<Removal> removals = find_removals();
    // Each pop takes the latest removal that it can have made. One that began earlier has more left to choose from.
    for (auto pop = pops_.rbegin(); pop != pops_.rend(); ++pop) {
      if (pop->item) match_delivery(*pop, removals);
    }
    std::vector<const CallRecord*> uncertain;
    for (const Pop& pop : pops_) {
      if (pop.call->outcome == CallRecord::Outcome::kUnknown) uncertain.push_back(pop.call);
    }
    for (const Removal& removal : removals) {
      if (repeats_earlier(removal.history, *removal.change)) continue;
      if (removal.history == sim_.moment().history || removal.change->revision <= sim_.history().restored_at)
        check_undelivered(removal, uncertain);
    }
  }

 private:
  struct Pop {
    const CallRecord* call;
    std::optional<std::string> item = std::nullopt;
  };
  struct Removal {
    std::size_t history;
    const Change* change;
  };

  bool is_empty(const History& history, std::int64_t revision) const { return history.range(items_, revision).empty(); }

  Task produce(App& app, const Queue& queue) {
    while (sim_.loading) {
      co_await app.sleep_up_to(3s);
      Call<void> call(app, "push");
      pushes_.push_back(&call.record());
      if constexpr (std::is_same_v<Queue, conclave::PriorityQueue>) {
        const auto priority = static_cast<std::uint16_t>(sim_.dice.below(3));
        nonblocking::push(queue, call.id(), priority, call.options(), call.done());
      } else {
        nonblocking::push(queue, call.id(), call.options(), call.done());
      }
      (void)co_await call;
    }
  }

  Task consume(App& app, const Queue& queue) {
    while (sim_.loading) {
      co_await app.sleep_up_to(2s);
      if (sim_.dice.one_in(3)) {
        co_await try_pop(app, queue);
        continue;
      }
      Call<std::string> call(app, "pop");
      Pop& pop = pops_.emplace_back(Pop{&call.record()});
      call.record().has_reason_to_wait = [this] { return is_empty(sim_.history(), sim_.history().revision()); };
      nonblocking::pop(queue, call.options(), call.done([&pop](const auto& item) {
        if (item) pop.item = *item;
      }));
      (void)co_await call;
    }
  }

  Task try_pop(App& app, const Queue& queue) {
    Call<std::optional<std::string>> call(app, "try_pop");
    Pop& pop = pops_.emplace_back(Pop{&call.record()});
    nonblocking::try_pop(queue, call.options(), call.done([&pop](const auto& item) {
      if (item) pop.item = *item;
    }));
    const auto item = co_await call;
    if (item && !*item && !sim_.sometime_during(call.record(), std::bind_front(&QueueWorkload::is_empty, this)))
      sim_.journal.violation(call.record().describe() + " found no item, but the queue was never empty");
  }

  // A backup can hold an entry that was committed only afterwards. The restored members then commit it again.
  bool repeats_earlier(std::size_t index, const Change& deletion) const {
    if (index == 0) return false;
    const History& before = sim_.members->histories()[index - 1];
    if (deletion.revision > before.revision()) return false;
    const auto same = [](const Change& a, const Change& b) { return a.key == b.key && a.value == b.value; };
    const auto& changes = sim_.members->histories()[index].commit(deletion.revision).changes;
    return std::ranges::equal(changes, before.commit(deletion.revision).changes, same);
  }

  // Returns each deletion once, even if two histories share it. Only a receipt proves that one is such a repeat:
  // without it, another pop may have taken the restored item at the same revision.
  std::vector<Removal> find_removals() {
    std::vector<Removal> removals;
    for (std::size_t index = 0; index < sim_.members->histories().size(); ++index) {
      const History& history = sim_.members->histories()[index];
      for (const Change* change : history.changes(items_)) {
        if (!change->deleted || change->revision <= history.restored_at) continue;
        const bool has_receipt = history.commit(change->revision).changes.size() > 1;
        if (!has_receipt || !repeats_earlier(index, *change)) removals.push_back({index, change});
      }
    }
    return removals;
  }

  // The directory of a key is its priority. In a plain queue, all keys have the same.
  void check_order(const History& history, const Change& deletion) {
    const auto priority = [](const Change& item) { return item.key.substr(0, item.key.rfind('/')); };
    const Change& taken = *history.find(deletion.key, deletion.revision - 1);
    for (const Change* other : history.range(items_, deletion.revision)) {
      if (other->created < taken.created && priority(*other) <= priority(taken))
        sim_.journal.violation("item " + taken.value + " was taken before item " + other->value);
    }
  }

  void match_delivery(const Pop& pop, std::vector<Removal>& removals) {
    const auto found = std::ranges::find_if(removals.rbegin(), removals.rend(), [&](const Removal& removal) {
      return removal.change->value == *pop.item && removal.history <= pop.call->ended.history &&
             sim_.may_have_written(*pop.call, {removal.history, removal.change->revision});
    });
    if (found == removals.rend())
      return sim_.journal.violation(pop.call->describe() + " got item " + *pop.item + ", which it did not remove");
    if (pop.call->began.history == found->history)  // or it may have chosen the item before the restore
      check_order(sim_.members->histories()[found->history], *found->change);
    removals.erase(std::prev(found.base()));
  }

  // A pop that reports kMayHaveHappened may delete one item, which then goes to no consumer. On a reachable cluster,
  // only the end of its client can cause that. With an identity, CallState checks that the pop was interrupted.
  void check_undelivered(const Removal& removal, std::vector<const CallRecord*>& uncertain) {
    const bool possible = !sim_.plan.reliable() || sim_.plan.has(Fault::kEndClient);
    const CallRecord* pop = sim_.take_author(uncertain, {removal.history, removal.change->revision});
    if (possible && pop != nullptr)
      return sim_.journal.count(pop->identified ? "item taken by an interrupted pop"
                                                : "excused: item taken by an uncertain pop of the fallback");
    sim_.journal.violation("item " + removal.change->value + " was removed and went to no consumer");
  }

  Simulation& sim_;
  const std::string name_;
  const std::string items_;
  std::vector<const CallRecord*> pushes_;
  std::deque<Pop> pops_;
};

}  // namespace

std::unique_ptr<Workload> make_queue(Simulation& sim) {
  return std::make_unique<QueueWorkload<conclave::Queue>>(sim, "queue");
}

std::unique_ptr<Workload> make_priority_queue(Simulation& sim) {
  return std::make_unique<QueueWorkload<conclave::PriorityQueue>>(sim, "priorities");
}

}  // namespace sim::sdk
