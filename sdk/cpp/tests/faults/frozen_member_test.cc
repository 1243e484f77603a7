// Freezes a client's member in the middle of lock, election and semaphore operations that have short timeouts. The
// requests that it has received are applied when it resumes, after their callers have gone on through other members.
#include <gtest/gtest.h>

#include <algorithm>
#include <array>
#include <atomic>
#include <cstdlib>
#include <deque>
#include <iostream>
#include <map>
#include <random>
#include <thread>
#include <vector>

#include "conclave/conclave.h"
#include "support/test_cluster.h"
#include "support/test_wait.h"

namespace conclave::frozen_member_test {
namespace {

using namespace std::chrono_literals;

constexpr int kPermits = 2;

// The holders of one name, as they see themselves.
struct Room {
  const int limit;
  std::atomic<int> inside{0};
  std::atomic<int> visits{0};
};

// A client and its thread, which acquires, commits and releases, and remembers the result of each commit.
class Worker {
 public:
  using Step = void (Worker::*)();

  Worker(std::vector<std::string> endpoints, Room& room, int id)
      : endpoints_(std::move(endpoints)), room_(room), id_(id), random_(static_cast<unsigned>(id)) {}

  void run(Step step, const std::stop_token& stop) {
    for (; !stop.stop_requested(); std::this_thread::sleep_for(2ms)) {
      will_linger_ = linger;
      (this->*step)();
    }
  }

  void lock_once() {
    const Mutex mutex(session_, "locks/mutex");
    if (pick(3) != 0) return use(mutex.lock(short_call()));
    auto tried = mutex.try_lock(short_call());
    if (!tried) return expect_outage(tried.error());
    if (auto& lock = *tried) use(std::move(*lock));
  }
  void lock_async_once() { use(lock_async(Mutex(session_, "locks/mutex"), short_call()).get()); }
  void acquire_once() { use(Semaphore(session_, "locks/permits", kPermits).acquire(short_call())); }
  void campaign_once() {
    const Election election(session_, "locks/election");
    const std::string value = "term " + std::to_string(pick(2));
    auto term = election.campaign(value, short_call());
    if (!term) return expect_outage(term.error());
    if (const auto leader = election.leader(short_call()); leader) {
      EXPECT_TRUE(*leader == (Leader{value, term->key(), term->token(), session_.lease()}));
    }
    stay(*term);
    if (const Status resigned = term->resign(short_call()); !resigned) expect_outage(resigned.error());
  }

  // `versions` has the number of writes of each order.
  void check_commits(const std::map<std::string, std::int64_t>& versions) const {
    for (const auto& [key, applied] : commits_) {
      const std::int64_t version = versions.contains(key) ? versions.at(key) : 0;
      EXPECT_LE(version, 1) << key;
      if (applied) {
        EXPECT_EQ(version, *applied ? 1 : 0) << key;
      }
    }
  }

  std::atomic<int> member{0};       // that responded last
  std::atomic<int> interrupted{0};  // transactions that failed or were repeated
  std::atomic<bool> linger{false};  // an acquisition that starts now is held until this is false again
  std::atomic<bool> lingering{false};

 private:
  Client open_client() {
    ClientOptions options{.endpoints = endpoints_};
    options.quiet = true;
    std::rotate(options.endpoints.begin(), options.endpoints.begin() + id_ % std::ssize(endpoints_),
                options.endpoints.end());
    options.on_call = [this](const CallReport& report) {
      if (report.method != "kv/txn") return;
      if (report.error || report.attempts > 1) ++interrupted;
      if (!report.error) member = static_cast<int>(std::ranges::find(endpoints_, report.endpoint) - endpoints_.begin());
    };
    return Client::open(options).or_throw();
  }

  int pick(int count) { return std::uniform_int_distribution(0, count - 1)(random_); }
  CallOptions short_call() { return {.timeout = std::array{100ms, 300ms, 2500ms}.at(static_cast<size_t>(pick(3)))}; }

  // In particular not kAborted: no session ends, so no key may vanish.
  static void expect_outage(const Error& error) {
    EXPECT_TRUE(error.code == Code::kDeadlineExceeded || error.code == Code::kUnavailable) << to_string(error);
  }

  template <class Commit>
  void store_order(const Commit& commit) {
    const std::string key = "orders/" + std::to_string(id_) + "/" + std::to_string(commits_.size());
    const Result<TxnResult> result = commit(Txn().then(op::put(key, "")), short_call());
    if (!result) expect_outage(result.error());
    const bool unknown = !result && result.error().outcome == Outcome::kMayHaveHappened;
    commits_[key] = unknown ? std::nullopt : std::optional(result.has_value());
  }

  template <class Held>
  void stay(const Held& held) {
    EXPECT_LE(++room_.inside, room_.limit) << held.key();
    for (lingering = will_linger_; lingering; lingering = linger.load()) std::this_thread::sleep_for(2ms);
    store_order([&](const Txn& txn, const CallOptions& call) { return held.commit(txn, call); });
    std::this_thread::sleep_for(std::chrono::milliseconds(pick(20)));
    EXPECT_TRUE(held.held()) << held.key();
    ++room_.visits;
    --room_.inside;
  }

  void use(Result<Lock> lock) {
    if (!lock) return expect_outage(lock.error());
    stay(*lock);
    if (const int way = pick(3); way == 0) {
      store_order([&](const Txn& txn, const CallOptions& call) { return lock->commit_and_unlock(txn, call); });
    } else if (way == 1) {
      if (const Status unlocked = lock->unlock(short_call()); !unlocked) expect_outage(unlocked.error());
    }
  }

  const std::vector<std::string> endpoints_;
  Room& room_;
  const int id_;
  std::mt19937 random_;
  std::map<std::string, std::optional<bool>> commits_;  // whether each was applied; unset if that is unknown
  bool will_linger_ = false;
  Client client_ = open_client();
  const Session session_ = Session::open(client_, {.ttl = 60s}).or_throw();
};

TEST(FrozenMember, LeavesOneHolderEachCommitOnceAndNoKey) {
  const char* given = std::getenv("CONCLAVE_TEST_FREEZES");
  const int freezes = given != nullptr ? std::stoi(given) : 4;
  auto cluster = testing::start_cluster(3);
  const Client observer = Client::open(cluster.options()).or_throw();

  std::array<Room, 3> rooms{Room{1}, Room{1}, Room{kPermits}};
  const std::array<std::pair<Worker::Step, Room*>, 4> roles{{{&Worker::lock_async_once, &rooms.at(0)},
                                                             {&Worker::lock_once, &rooms.at(0)},
                                                             {&Worker::campaign_once, &rooms.at(1)},
                                                             {&Worker::acquire_once, &rooms.at(2)}}};
  std::deque<Worker> workers;
  std::vector<std::jthread> threads;
  for (int i = 0; i < 3; ++i) {
    for (const auto& [step, room] : roles) {
      Worker& worker = workers.emplace_back(cluster.endpoints(), *room, static_cast<int>(workers.size()));
      threads.emplace_back([&worker, step = step](const std::stop_token& stop) { worker.run(step, stop); });
    }
  }

  const auto progress = [&] {
    return std::ranges::all_of(rooms, [](Room& room) {
      return testing::eventually([&, seen = room.visits.load()] { return room.visits > seen + 2; }, 60s);
    });
  };
  for (int freeze = 0; freeze < freezes && !HasFailure(); ++freeze) {
    EXPECT_TRUE(progress());
    Worker& worker = workers.at(static_cast<std::size_t>(freeze) % workers.size());
    const int frozen = worker.member;
    cluster.pause(frozen);
    // Mostly, the member resumes while its former client holds a new key. Sometimes it resumes before the failover.
    worker.linger = true;
    (void)testing::eventually([&] { return worker.lingering.load(); }, freeze % 5 == 4 ? 400ms : 5000ms);
    cluster.resume(frozen);
    std::this_thread::sleep_for(150ms);
    worker.linger = false;
  }
  EXPECT_TRUE(progress());
  threads.clear();

  // The sessions are still open, so their leases hide no leftover key. The one key is the semaphore's limit.
  EXPECT_TRUE(testing::eventually([&] { return testing::keys_below(observer, "locks/") == 1; }, 30s));
  std::map<std::string, std::int64_t> versions;
  for (const KeyValue& kv : observer.range({.key = "orders/", .prefix = true}).or_throw().kvs)
    versions[kv.key] = kv.version;
  int interrupted = 0;
  for (const Worker& worker : workers) {
    worker.check_commits(versions);
    interrupted += worker.interrupted;
  }
  EXPECT_GE(interrupted, freezes);
  std::cout << freezes << " freezes, " << versions.size() << " orders, " << interrupted
            << " interrupted transactions\n";
}

}  // namespace
}  // namespace conclave::frozen_member_test
