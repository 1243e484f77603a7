// Mutex, SharedMutex, MultiMutex and Semaphore.
#include <optional>
#include <utility>

#include "client/core.h"
#include "fallback/marked_writer.h"
#include "sim/sdk/workloads/holder.h"

namespace sim::sdk {

namespace {

using conclave::Lock;
using conclave::MultiLock;
using conclave::Session;

std::int64_t token_of(const Lock& lock, const Claim&) { return number(lock.token()); }
std::int64_t token_of(const MultiLock& lock, const Claim& claim) {
  return number(lock.token(claim.queue.substr(0, claim.queue.size() - 1)));
}

class LockWorkload : public HoldWorkload {
 public:
  using HoldWorkload::HoldWorkload;

  void check() override {
    HoldWorkload::check();
    for (const CallRecord* call : job_deletions_) {
      const std::string key = "jobs/" + call->id;
      // The operator may create the job at any time, so the history shows only whether the call has deleted it.
      if (call->succeeded()) continue;
      sim_.check_outcome(*call, [&key](const History& history) {
        const auto puts = history.puts(key, "");
        const Change* deletion = puts.empty() ? nullptr : history.deletion(key, puts.front()->created);
        return std::vector<const Change*>(deletion != nullptr ? 1 : 0, deletion);
      });
    }
  }

 protected:
  // Waits for the lock with `wait`, or tries to get it with `attempt`, and then uses it.
  template <class Handle>
  struct Acquisition {
    std::vector<Claim> claims;
    std::function<void(const conclave::LockOptions&, conclave::Completion<Handle>)> wait;
    std::function<void(const conclave::LockOptions&, conclave::Completion<std::optional<Handle>>)> attempt;
  };

  template <class Handle, class Lockable>
  static Acquisition<Handle> exclusive(const Lockable& mutex, std::vector<Claim> claims) {
    return {std::move(claims),
            [mutex](const auto& call, auto done) { nonblocking::lock(mutex, call, std::move(done)); },
            [mutex](const auto& call, auto done) { nonblocking::try_lock(mutex, call, std::move(done)); }};
  }

  template <class Handle>
  Task acquire(App& app, const Acquisition<Handle>& how) {
    if (!sim_.dice.one_in(3)) {
      Call<Handle> call(app, "lock");
      const conclave::LockOptions options = maybe_bounded(call.options());
      how.wait(options, call.done());
      auto lock = co_await call;
      if (lock) co_await use(app, *lock, call.record(), how.claims, options);
      co_return;
    }
    Call<std::optional<Handle>> call(app, "try_lock");
    const conclave::LockOptions options = maybe_bounded(call.options());
    how.attempt(options, call.done());
    auto lock = co_await call;
    if (lock && *lock) co_await use(app, **lock, call.record(), how.claims, options);
    // Tasks that share a session queue inside their process, which the history does not show.
    if (lock && !*lock && tasks_per_app_ == 1) ledger_.refused(app, call.record(), how.claims);
  }

 private:
  template <class Handle>
  Task use(App& app, Handle& lock, const CallRecord& acquisition, const std::vector<Claim>& wanted,
           const conclave::LockOptions& options) {
    std::vector<Claim> claims = wanted;
    for (Claim& claim : claims) claim.token = token_of(lock, claim);
    const Holding holding(ledger_, app, lock, acquisition, std::move(claims), options.max_hold);
    co_await work_under(app, lock, holding.hold);

    const std::uint64_t ending = sim_.dice.below(4);
    if (ending == 0) co_return;  // the destructor unlocks
    holding.hold.held = nullptr;
    if (ending == 1) {
      Call<void> call(app, "unlock");
      nonblocking::unlock(lock, call.options(), call.done());
      const auto unlocked = co_await call;
      if (unlocked) ledger_.released(call.record(), holding.hold);
    } else {
      co_await commit_and_unlock(app, lock, holding.hold, ending == 2);
    }
  }

  // A transaction without a put leaves no trace of its own, so the SDK resolves a lost response in another way.
  template <class Handle>
  Task commit_and_unlock(App& app, Handle& lock, const Hold& hold, bool puts) {
    Call<conclave::TxnResult> call(app, "commit_and_unlock");
    const std::string job = "jobs/" + call.id();
    conclave::Txn txn;
    txn.then(puts ? conclave::op::put(ledger_.data_key(), call.id()) : conclave::op::del(job));
    if (puts) {
      ledger_.commits(call.record(), hold);
    } else {
      job_deletions_.push_back(&call.record());
    }
    if (sim_.injects(Fault::kDeleteKey, puts ? 6 : 2)) ledger_.delete_key(hold);
    if (!puts && sim_.dice.one_in(2)) sim_.members->write({{job, ""}});
    nonblocking::commit_and_unlock(lock, std::move(txn), call.options(), call.done());
    const auto done = co_await call;
    if (!done) co_return;
    // In two transactions, an interrupted unlock continues in the background.
    const bool separate =
        !hold.acquisition->identified &&
        conclave::internal::Access::core(app.client()).denials().contains(conclave::internal::kUnreadableWrites);
    if (!separate) ledger_.released(call.record(), hold);
    if (!puts) check_job_deletion(call.record(), hold, job);
  }

  // The call has succeeded, so its own transaction has deleted the lock's keys, and the job with them.
  void check_job_deletion(const CallRecord& call, const Hold& hold, const std::string& job) {
    const History& history = sim_.history();
    if (hold.acquisition->began.history != call.ended.history) return;
    for (const Claim& claim : hold.claims) {
      const Change* key = HoldLedger::key_of(history, claim);
      const Change* deletion = key != nullptr ? history.deletion(key->key, claim.token) : nullptr;
      if (deletion == nullptr) continue;  // the ledger reports it
      if (history.commit(deletion->revision).by_operator || history.find(job, deletion->revision) != nullptr)
        sim_.journal.violation(call.describe() + " was never applied");
    }
  }

  std::vector<const CallRecord*> job_deletions_;
};

class MutexWorkload final : public LockWorkload {
 public:
  explicit MutexWorkload(Simulation& sim) : LockWorkload(sim, "mutex/") {}

 private:
  Task take_turn(App& app, const Session& session) override {
    const std::string name = "mutex/" + std::to_string(sim_.dice.below(names_));
    const auto how = exclusive<Lock>(conclave::Mutex(session, name), {{.queue = name + "/"}});
    co_await acquire(app, how);
  }

  void start_more(App& app, SessionSlot& slot) override {
    for (const char* suffix : {"a", "b"}) app.spawn(hold_alone(app, slot, "mutex/" + app.name() + suffix));
  }

  // Holds an uncontended lock most of the time. A late request of an earlier acquisition then meets a holder, and a
  // session that is lost has several locks, whose callbacks must not delay each other.
  Task hold_alone(App& app, SessionSlot& slot, std::string name) {
    while (sim_.loading) {
      co_await app.sleep_up_to(50ms);
      if (!slot.session || !slot.session->held()) continue;
      const Session session = *slot.session;
      Call<Lock> call(app, "lock");
      nonblocking::lock(conclave::Mutex(session, name), call.options(), call.done());
      const auto lock = co_await call;
      if (!lock) continue;
      const Claim claim{.queue = name + "/", .token = number(lock->token())};
      const Holding holding(ledger_, app, *lock, call.record(), std::vector<Claim>(1, claim));
      const BlockingCallback on_session_lost(sim_, session.lost());  // the newest callback of a token runs first
      const Time until = sim_.scheduler.now() + sim_.dice.between({}, 2s);
      while (sim_.scheduler.now() < until) co_await app.sleep_up_to(1s);
    }
  }

  const std::uint64_t names_ = 1 + sim_.dice.below(2);
};

class SharedMutexWorkload final : public LockWorkload {
 public:
  explicit SharedMutexWorkload(Simulation& sim) : LockWorkload(sim, "shared/") {}

 private:
  Task take_turn(App& app, const Session& session) override {
    const conclave::SharedMutex mutex(session, "shared/a");
    auto how = exclusive<Lock>(mutex, {{.queue = "shared/a/", .shared = sim_.dice.one_in(2)}});
    if (how.claims[0].shared) {
      how.wait = [mutex](const auto& call, auto done) { nonblocking::lock_shared(mutex, call, std::move(done)); };
      how.attempt = [mutex](const auto& call, auto done) {
        nonblocking::try_lock_shared(mutex, call, std::move(done));
      };
    }
    co_await acquire(app, how);
  }
};

// Takes up to three names in any order, against each other and against plain mutexes.
class MultiMutexWorkload final : public LockWorkload {
 public:
  explicit MultiMutexWorkload(Simulation& sim) : LockWorkload(sim, "multi/") {}

 private:
  Task take_turn(App& app, const Session& session) override {
    std::vector<std::string> names;
    std::vector<Claim> claims;
    for (std::uint64_t draws = 1 + sim_.dice.below(3); draws > 0; --draws) {
      const std::string name = "multi/" + std::to_string(sim_.dice.below(4));
      if (std::ranges::count(names, name) == 0) claims.push_back({.queue = name + "/"});
      names.push_back(name);
    }
    if (names.size() == 1 && !sim_.dice.one_in(4)) {
      const auto how = exclusive<Lock>(conclave::Mutex(session, names[0]), claims);
      co_await acquire(app, how);
    } else {
      const auto how = exclusive<MultiLock>(conclave::MultiMutex(session, names), claims);
      co_await acquire(app, how);
    }
  }
};

class SemaphoreWorkload final : public LockWorkload {
 public:
  explicit SemaphoreWorkload(Simulation& sim) : LockWorkload(sim, "semaphore/") {}

 private:
  Task take_turn(App& app, const Session& session) override {
    const conclave::Semaphore semaphore(session, "semaphore/a", static_cast<int>(limit_));
    const Acquisition<Lock> how{
        {{.queue = "semaphore/a/holders/", .limit = limit_}},
        [semaphore](const auto& call, auto done) { nonblocking::acquire(semaphore, call, std::move(done)); },
        [semaphore](const auto& call, auto done) { nonblocking::try_acquire(semaphore, call, std::move(done)); }};
    co_await acquire(app, how);
  }

  const std::size_t limit_ = sim_.dice.pick<std::size_t>({1, 1, 2, 3});
};

}  // namespace

std::unique_ptr<Workload> make_mutex(Simulation& sim) { return std::make_unique<MutexWorkload>(sim); }
std::unique_ptr<Workload> make_shared_mutex(Simulation& sim) { return std::make_unique<SharedMutexWorkload>(sim); }
std::unique_ptr<Workload> make_multi_mutex(Simulation& sim) { return std::make_unique<MultiMutexWorkload>(sim); }
std::unique_ptr<Workload> make_semaphore(Simulation& sim) { return std::make_unique<SemaphoreWorkload>(sim); }

}  // namespace sim::sdk
