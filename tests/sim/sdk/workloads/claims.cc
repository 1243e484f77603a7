// Claims of a Queue and a PriorityQueue, beside pops. Each item's value is the ID of its push. HoldLedger checks a
// claim's key like that of a semaphore without a limit.
#include <algorithm>
#include <cstdint>
#include <optional>
#include <set>
#include <type_traits>

#include "sim/sdk/workloads/holder.h"

namespace sim::sdk {

namespace {

template <class Queue>
class ClaimWorkload final : public HoldWorkload {
 public:
  ClaimWorkload(Simulation& sim, const std::string& name)
      : HoldWorkload(sim, "__" + name + "/claims/"),
        name_(name),
        items_(name + "/"),
        claims_("__" + name + "/claims/") {}

  void tick() override {
    HoldWorkload::tick();
    const auto items = sim_.history().range(items_, sim_.history().revision());
    if (!items.empty() && sim_.injects(Fault::kDeleteKey, 25)) sim_.members->write({{items.front()->key}});
  }

  void check() override {
    HoldWorkload::check();
    for (const Ending& completion : completions_) check_completion(completion);
    for (const History& history : sim_.members->histories()) check_items(history);
  }

 private:
  struct Ending {
    const CallRecord* call;
    std::string item;  // its key
    std::int64_t token;
    bool puts;
  };

  bool is_claimed(const History& history, const Change& item, std::int64_t revision) const {
    const auto claims = history.range(claims_, revision);
    return !item.creates() && std::ranges::count(claims, item.revision, &Change::created) > 0;
  }

  bool has_no_unclaimed(const History& history, std::int64_t revision) const {
    return std::ranges::all_of(history.range(items_, revision),
                               [&](const Change* item) { return is_claimed(history, *item, revision); });
  }

  void start_more(App& app, SessionSlot& /*slot*/) override {
    const auto queue = app.keep<Queue>(app.client(), name_);
    for (std::uint64_t i = 0; i < tasks_per_app_; ++i) app.spawn(produce(app, *queue));
    if (sim_.dice.one_in(2)) app.spawn(pop(app, *queue));
  }

  Task produce(App& app, const Queue& queue) {
    while (sim_.loading) {
      co_await app.sleep_up_to(push_interval_max_);
      Call<void> call(app, "push");
      if constexpr (std::is_same_v<Queue, conclave::PriorityQueue>) {
        nonblocking::push(queue, call.id(), static_cast<std::uint16_t>(sim_.dice.below(3)), call.options(),
                          call.done());
      } else {
        nonblocking::push(queue, call.id(), call.options(), call.done());
      }
      (void)co_await call;
    }
  }

  Task pop(App& app, const Queue& queue) {
    while (sim_.loading) {
      co_await app.sleep_up_to(3s);
      Call<std::string> call(app, "pop");
      may_wait(call.record());
      pops_.push_back(&call.record());
      nonblocking::pop(queue, call.options(), call.done([this](const auto& item) {
        if (item) popped_.insert(*item);
      }));
      (void)co_await call;
    }
  }

  void may_wait(CallRecord& call) {
    call.has_reason_to_wait = [this] { return has_no_unclaimed(sim_.history(), sim_.history().revision()); };
  }

  Task take_turn(App& app, const conclave::Session& session) override {
    const Queue queue(app.client(), name_);
    if (!sim_.dice.one_in(3)) {
      Call<conclave::Claim> call(app, "claim");
      may_wait(call.record());
      const conclave::LockOptions options = maybe_bounded(call.options());
      nonblocking::claim(queue, session, options, call.done());
      auto job = co_await call;
      if (job) co_await process(app, *job, call.record(), options);
      co_return;
    }
    Call<std::optional<conclave::Claim>> call(app, "try_claim");
    const conclave::LockOptions options = maybe_bounded(call.options());
    nonblocking::try_claim(queue, session, options, call.done());
    auto job = co_await call;
    if (!job) co_return;
    std::optional<conclave::Claim>& found = *job;
    if (found) {
      co_await process(app, *found, call.record(), options);
    } else if (!sim_.sometime_during(call.record(), std::bind_front(&ClaimWorkload::has_no_unclaimed, this))) {
      sim_.journal.violation(call.record().describe() + " found no item, but one was always unclaimed");
    }
  }

  Task process(App& app, conclave::Claim& job, const CallRecord& acquisition, const conclave::LockOptions& options) {
    const Claim claim{.queue = claims_, .token = number(job.token()), .limit = SIZE_MAX};
    const Holding holding(ledger_, app, job, acquisition, std::vector<Claim>(1, claim), options.max_hold);
    if (acquisition.began.history == sim_.moment().history) check_claim(job, acquisition);
    co_await work_under(app, job, holding.hold);

    const std::uint64_t ending = sim_.dice.below(5);
    if (ending == 0) co_return;  // the destructor releases it
    holding.hold.held = nullptr;
    if (ending == 1) {
      Call<void> call(app, "release");
      nonblocking::release(job, call.options(), call.done());
      const auto released = co_await call;
      if (released) ledger_.released(call.record(), holding.hold);
      co_return;
    }
    Call<conclave::TxnResult> call(app, "complete");
    conclave::Txn txn;
    completions_.push_back({&call.record(), job.key(), claim.token, ending > 2});
    if (completions_.back().puts) {
      txn.then(conclave::op::put(ledger_.data_key(), call.id()));
      ledger_.commits(call.record(), holding.hold);
    }
    if (sim_.injects(Fault::kDeleteKey, 8)) ledger_.delete_key(holding.hold);
    if (sim_.injects(Fault::kDeleteKey, 8)) sim_.members->write({{job.key()}});
    nonblocking::complete(job, std::move(txn), call.options(), call.done());
    (void)co_await call;
  }

  void check_claim(const conclave::Claim& job, const CallRecord& call) {
    const History& history = sim_.history();
    const std::int64_t token = number(job.token());
    const Change* item = history.find(job.key(), token);
    if (item == nullptr || item->revision != token || item->value != job.value())
      return sim_.journal.violation(call.describe() + " got item " + job.value() + ", which it did not claim");
    const auto earlier = std::ranges::count_if(history.puts(job.key(), job.value()), [&](const Change* put) {
      return put->revision > item->created && put->revision < token;
    });
    if (earlier != job.attempts()) sim_.journal.violation(call.describe() + " has a wrong number of attempts");
    if (earlier > 0) sim_.journal.count("item claimed again");
    // The directory of a key is its priority. An item with the same revision was unclaimed during the whole call.
    const auto rank = [](const Change& of) { return std::pair(of.key.substr(0, of.key.rfind('/')), of.created); };
    for (const Change* other : history.range(items_, token)) {
      if (rank(*other) < rank(*item) && other->revision <= call.began.revision &&
          !is_claimed(history, *other, call.began.revision))
        sim_.journal.violation(call.describe() + " got item " + item->value + " before item " + other->value);
    }
  }

  // A completion is applied together with the deletion of its item, as its claim has left it, or not at all.
  void check_completion(const Ending& completion) {
    const auto deletion_in = [&completion](const History& history) -> const Change* {
      const Change* item =
          completion.token <= history.revision() ? history.find(completion.item, completion.token) : nullptr;
      const Change* deletion = item != nullptr ? history.deletion(completion.item, item->created) : nullptr;
      if (deletion == nullptr || history.commit(deletion->revision).by_operator) return nullptr;
      return history.find(completion.item, deletion->revision - 1)->revision == completion.token ? deletion : nullptr;
    };
    if (completion.call->succeeded() && !sim_.in_any_history(deletion_in))
      sim_.journal.violation(completion.call->describe() + " left its item");
    for (const History& history : sim_.members->histories()) {
      for (const Change* put : history.puts(ledger_.data_key(), completion.call->id)) {
        const Change* deletion = deletion_in(history);
        if (deletion == nullptr || deletion->revision != put->revision)
          sim_.journal.violation(completion.call->describe() + " was applied without removing its item");
      }
    }
  }

  // Whether the restore has brought back a claim that had ended. A consumer may have found its item unclaimed by then.
  bool returned_before_restore(const History& history, const Change& item) const {
    if (item.revision > history.restored_at) return false;
    const History& replaced = sim_.members->histories().front();
    return std::ranges::any_of(replaced.changes(claims_), [&](const Change* change) {
      const Change* left = change->deleted ? replaced.find(item.key, change->revision) : nullptr;
      return left != nullptr && left->revision == item.revision && change->revision > item.revision &&
             !is_claimed(replaced, *left, change->revision);
    });
  }

  void check_items(const History& history) {
    auto uncertain_pops = std::ranges::count(pops_, CallRecord::Outcome::kUnknown, &CallRecord::outcome);
    for (const Change* change : history.changes(items_)) {
      if (change->creates() || change->revision <= history.restored_at || history.commit(change->revision).by_operator)
        continue;
      const Change& before = *history.find(change->key, change->revision - 1);
      const auto completes = [&before](const Ending& completion) { return completion.token == before.revision; };
      if (is_claimed(history, before, change->revision - 1)) {
        if ((!change->deleted || std::ranges::none_of(completions_, completes)) &&
            !returned_before_restore(history, before))
          sim_.journal.violation("item " + before.value + " was taken while it was claimed");
      } else if (change->deleted) {
        if (!history.range(claims_, change->revision).empty()) sim_.journal.count("pop beside a claim");
        if (!popped_.contains(before.value) && uncertain_pops-- <= 0)
          sim_.journal.violation("item " + before.value + " was removed and went to no consumer");
      }
    }
  }

  const std::string name_;
  const std::string items_;
  const std::string claims_;
  const Time push_interval_max_ = sim_.dice.pick<Time>({2s, 6s});
  std::vector<Ending> completions_;
  std::vector<const CallRecord*> pops_;
  std::set<std::string> popped_;
};

}  // namespace

std::unique_ptr<Workload> make_claims(Simulation& sim) {
  return std::make_unique<ClaimWorkload<conclave::Queue>>(sim, "claimed");
}

std::unique_ptr<Workload> make_priority_claims(Simulation& sim) {
  return std::make_unique<ClaimWorkload<conclave::PriorityQueue>>(sim, "claimed_priorities");
}

}  // namespace sim::sdk
