// Checks the table in docs/use/sdk/authentication.md: each recipe works with exactly the permissions of its row, and is
// refused without any one of them.
#include <gtest/gtest.h>

#include <chrono>
#include <fstream>
#include <functional>
#include <future>
#include <map>
#include <sstream>
#include <stop_token>
#include <string>
#include <vector>

#include "conclave/conclave.h"
#include "conclave/config_releases.h"
#include "conclave/testing.h"
#include "support/test_auth.h"
#include "support/test_paths.h"
#include "support/test_wait.h"

namespace conclave::permissions_test {
namespace {

using namespace std::chrono_literals;

struct Trial {
  Client user;
  Client root;
  std::string name;
  std::stop_token refused;  // fires at the first request that the server refuses

  CallOptions call() const { return {.timeout = 20s, .stop = refused}; }
  CallOptions briefly() const { return {.timeout = 150ms, .stop = refused}; }
  void await(const std::function<bool()>& condition) const {
    EXPECT_TRUE(testing::eventually([&] { return refused.stop_requested() || condition(); }));
  }
};

template <class T>
void expect_blocked(Result<T> result) {
  if (!result && result.error().code == Code::kDeadlineExceeded) return;
  (void)std::move(result).or_throw();
  ADD_FAILURE() << "the call did not block";
}

// Waits behind root, and then acquires. Returns what `acquire` gives.
template <class Block, class Acquire>
auto acquire_after_root(const Trial& run, const Session& session, Block block, Acquire acquire) {
  Session root = Session::open(run.root).or_throw();
  const auto blocker = block(root, run.call()).or_throw();
  expect_blocked(acquire(session, run.briefly()));
  root.close().or_throw();
  return acquire(session, run.call()).or_throw();
}

template <class Block, class Acquire>
void use_lock(const Trial& run, Block block, Acquire acquire) {
  Session session = Session::open(run.user).or_throw();
  Lock lock = acquire_after_root(run, session, block, acquire);
  (void)lock.commit({}).or_throw();
  (void)keep_lease_alive(run.user, session.lease()).or_throw();
  lock.unlock().or_throw();
  session.close().or_throw();
}

void use_session(const Trial& run) {
  Session session = Session::open(run.user).or_throw();
  (void)keep_lease_alive(run.user, session.lease()).or_throw();
  (void)run.user.status().or_throw();
  session.close().or_throw();
}

void use_watch(const Trial& run) {
  const Revision from = run.root.put(run.name + "/k", "v").or_throw().revision;
  testing::Clock::advance(1100ms);  // a token of this age is validated by a read before a watch uses it
  (void)Watch::open(run.user, {.key = run.name + "/", .prefix = true, .from = from})
      .or_throw()
      .next(run.call())
      .or_throw();
}

void use_mutex(const Trial& run) {
  const auto lock = [&](const Session& session, const CallOptions& call) {
    return Mutex(session, run.name).lock(call);
  };
  use_lock(run, lock, lock);
  const Session session = Session::open(run.user).or_throw();
  EXPECT_TRUE(Mutex(session, run.name).try_lock().or_throw());
}

void use_shared_mutex(const Trial& run, bool shared) {
  const auto lock = [&](bool as_reader) {
    return [&run, as_reader](const Session& session, const CallOptions& call) {
      const SharedMutex mutex(session, run.name);
      return as_reader ? mutex.lock_shared(call) : mutex.lock(call);
    };
  };
  use_lock(run, lock(!shared), lock(shared));
}

void use_semaphore(const Trial& run) {
  const auto acquire = [&](const Session& session, const CallOptions& call) {
    return Semaphore(session, run.name, 1).acquire(call);
  };
  const Session session = Session::open(run.user).or_throw();
  acquire(session, run.call()).or_throw().unlock().or_throw();  // the first user stores the limit
  use_lock(run, acquire, acquire);
}

void use_election(const Trial& run) {
  const auto campaign = [&](const Session& session, const CallOptions& call) {
    return Election(session, run.name).campaign("first", call);
  };
  const Session session = Session::open(run.user).or_throw();
  Leadership leadership = acquire_after_root(run, session, campaign, campaign);
  leadership.proclaim("second").or_throw();
  EXPECT_TRUE(Election(session, run.name).leader().or_throw());
  leadership.resign().or_throw();
  const auto lead = [](Leadership&, const std::stop_token& stop) {
    testing::eventually([&] { return stop.stop_requested(); });
  };
  Candidate candidate = Candidate::open(run.user, {.election = run.name, .lead = lead}).or_throw();
  run.await([&] { return candidate.state() == CandidateState::kLeading; });
  candidate.close().or_throw();
}

void use_leader_view(const Trial& run) {
  const LeaderView view = LeaderView::open(run.user, {.election = run.name}).or_throw();
  view.wait_ready(run.call()).or_throw();
  const Session root = Session::open(run.root).or_throw();
  const Leadership leadership = Election(root, run.name).campaign("root").or_throw();
  run.await([&] { return view.leader().has_value(); });
}

ServiceOptions instance(const Trial& run) { return {.service = run.name, .address = "127.0.0.1", .port = 80}; }

void use_registry(const Trial& run) {
  Registry registry(run.user);
  Registration registration = registry.add(instance(run)).or_throw();
  registration.wait_ready(run.call()).or_throw();
  registration.set_weight(5, run.call()).or_throw();
  registry.close(run.call()).or_throw();
}

void use_discovery(const Trial& run) {
  const Discovery discovery = Discovery::open(run.user, {.service = run.name}).or_throw();
  discovery.wait_ready(run.call()).or_throw();
  Registry registry(run.root);
  const Registration registration = registry.add(instance(run)).or_throw();
  run.await([&] { return discovery.pick().has_value(); });
}

void use_reloader(const Trial& run) {
  (void)run.root.put(run.name + "/a", "1").or_throw();
  const auto count = [](const ConfigSet& set) -> Result<std::size_t> { return set.values().size(); };
  const auto config =
      ConfigReloader<std::size_t>::open(run.user, {.prefix = run.name + "/", .bind = count, .call = run.call()})
          .or_throw();
  (void)run.root.put(run.name + "/b", "2").or_throw();
  run.await([&] { return config.snapshot()->value == 2; });
}

void use_publisher(const Trial& run) {
  const ConfigPublisher publisher(run.user, {.prefix = run.name + "/"});
  const Revision first = publisher.publish({{"a", "1"}}).or_throw().revision;
  (void)publisher.publish({{"b", "2"}}, {.remove_others = true, .based_on = first}).or_throw();
  (void)publisher.restore(first).or_throw();
}

void use_releases(const Trial& run) {
  // The first release of a prefix also looks for overlapping prefixes, and tolerates being refused there.
  (void)ConfigReleases::open(run.root, run.name).or_throw().publish({.set = {{"a", "1"}}}).or_throw();
  const ConfigReleases releases = ConfigReleases::open(run.user, run.name).or_throw();
  (void)releases.publish({.set = {{"a", "2"}}}).or_throw();
  (void)releases.rollback(1).or_throw();
}

void use_informer(const Trial& run) {
  const auto informer =
      Informer<std::string>::open(
          run.user, {.prefix = run.name + "/",
                     .decode = [](const KeyValue& kv) -> Result<std::string> { return kv.value; },
                     .reconcile = [](const std::string&, const auto&) -> Result<Requeue> { return Requeue::done(); }})
          .or_throw();
  informer.wait_ready(run.call()).or_throw();
  (void)run.root.put(run.name + "/a", "1").or_throw();
  run.await([&] { return informer.snapshot().size() == 1; });
}

void pop_from_queues(const Trial& run) {
  expect_blocked(Queue(run.user, run.name).pop(run.briefly()));
  Queue(run.root, run.name).push("plain").or_throw();
  EXPECT_EQ(Queue(run.user, run.name).pop(run.call()).or_throw(), "plain");
  PriorityQueue(run.root, run.name).push("urgent", 1).or_throw();
  EXPECT_EQ(PriorityQueue(run.user, run.name).pop(run.call()).or_throw(), "urgent");
}

void claim_from_queues(const Trial& run) {
  const Session session = Session::open(run.user).or_throw();
  Queue(run.root, run.name).push("plain").or_throw();
  Claim job = Queue(run.user, run.name).claim(session, run.call()).or_throw();
  expect_blocked(Queue(run.user, run.name).claim(session, run.briefly()));
  (void)job.complete().or_throw();
  PriorityQueue(run.root, run.name).push("urgent", 1).or_throw();
  PriorityQueue(run.user, run.name).claim(session, run.call()).or_throw().release().or_throw();
}

void pop_beside_a_claim(const Trial& run) {
  const Session session = Session::open(run.root).or_throw();
  for (const char* item : {"claimed", "popped"}) Queue(run.root, run.name).push(item).or_throw();
  const Claim job = Queue(run.root, run.name).claim(session).or_throw();
  EXPECT_EQ(Queue(run.user, run.name).pop(run.call()).or_throw(), "popped");
}

void hold_barrier(const Trial& run) {
  Barrier(run.user, run.name).hold().or_throw();
  Barrier(run.user, run.name).release().or_throw();
}

void wait_at_barrier(const Trial& run) {
  Barrier(run.root, run.name).hold().or_throw();
  expect_blocked(Barrier(run.user, run.name).wait(run.briefly()));
  Barrier(run.root, run.name).release().or_throw();
  Barrier(run.user, run.name).wait(run.call()).or_throw();  // the brief call may have expired before its read
}

void use_double_barrier(const Trial& run) {
  std::stop_source failed;
  const AnyStop stop{run.refused, failed.get_token()};
  const auto participate = [&]() -> Status {
    const Session session = Session::open(run.user).or_throw();
    auto presence = DoubleBarrier(session, run.name, 2).enter({.timeout = 20s, .stop = stop.token()});
    Status done = presence ? presence->leave({.timeout = 20s, .stop = stop.token()}) : Status(fail(presence.error()));
    if (!done && done.error().code != Code::kCancelled) failed.request_stop();
    return done;
  };
  auto other = std::async(std::launch::async, participate);
  Status first = participate();
  Status second = other.get();
  if (!second && second.error().code != Code::kCancelled) std::swap(first, second);
  std::move(first).or_throw();
  std::move(second).or_throw();
}

void use_stm(const Trial& run) {
  (void)atomically(run.user, [&](Stm& stm) -> Status {
    const auto value = stm.get(run.name + "/a");
    if (!value) return fail(value.error());
    stm.put(run.name + "/b", value->value_or("none"));
    return {};
  }).or_throw();
}

// By the first cell of the row.
std::map<std::string, std::function<void(const Trial&)>> scenarios() {
  return {
      {"`Session`, `Client::status`", use_session},
      {"`Watch` on a prefix", use_watch},
      {"`Mutex`", use_mutex},
      {"`SharedMutex::lock`", [](const Trial& run) { use_shared_mutex(run, false); }},
      {"`SharedMutex::lock_shared`", [](const Trial& run) { use_shared_mutex(run, true); }},
      {"`Semaphore`", use_semaphore},
      {"`Election`, `Candidate`", use_election},
      {"`LeaderView`", use_leader_view},
      {"`Registry`", use_registry},
      {"`Discovery`", use_discovery},
      {"`list_services`", [](const Trial& run) { (void)list_services(run.user).or_throw(); }},
      {"`ConfigReloader`", use_reloader},
      {"`ConfigPublisher`", use_publisher},
      {"`ConfigReleases`", use_releases},
      {"`Informer`", use_informer},
      {"`Queue::push`", [](const Trial& run) { Queue(run.user, run.name).push("item").or_throw(); }},
      {"`PriorityQueue::push`", [](const Trial& run) { PriorityQueue(run.user, run.name).push("item", 1).or_throw(); }},
      {"`pop` of either queue", pop_from_queues},
      {"`pop` once an item has been claimed or rewritten", pop_beside_a_claim},
      {"`claim` of either queue", claim_from_queues},
      {"`Barrier::hold`, `release`", hold_barrier},
      {"`Barrier::wait`", wait_at_barrier},
      {"`DoubleBarrier`", use_double_barrier},
      {"`Counter::add`", [](const Trial& run) { (void)Counter(run.user, run.name).add(1).or_throw(); }},
      {"`Counter::value`", [](const Trial& run) { (void)Counter(run.user, run.name).value().or_throw(); }},
      {"`atomically`", use_stm},
  };
}

std::vector<std::string> split(const std::string& text, char separator) {
  std::vector<std::string> parts;
  std::istringstream in(text);
  for (std::string part; std::getline(in, part, separator);) parts.push_back(part);
  return parts;
}

struct Grant {
  AuthAccess access = AuthAccess::kRead;
  std::string pattern;
};

std::map<std::string, std::vector<Grant>> documented_grants() {
  std::ifstream page(testing::source_path("docs/use/sdk/authentication.md"));
  std::string line;
  while (std::getline(page, line) && line != "| Recipe | Read | Write |") continue;
  std::getline(page, line);
  std::map<std::string, std::vector<Grant>> rows;
  while (std::getline(page, line) && line.starts_with('|')) {
    const std::vector<std::string> cells = split(line, '|');
    std::vector<Grant>& grants = rows[cells.at(1).substr(1, cells.at(1).size() - 2)];
    for (const AuthAccess access : {AuthAccess::kRead, AuthAccess::kWrite}) {
      const std::vector<std::string> parts = split(cells.at(access == AuthAccess::kRead ? 2 : 3), '`');
      for (std::size_t i = 1; i < parts.size(); i += 2) grants.push_back({access, parts[i]});
    }
  }
  return rows;
}

// What the fallback needs in addition. Each row names one range.
std::map<std::string, std::string> documented_fallback_ranges() {
  std::ifstream page(testing::source_path("docs/reference/sdk-writes.md"));
  std::string line;
  while (std::getline(page, line) && line != "| Recipe | Read and write | Without it |") continue;
  std::getline(page, line);
  std::map<std::string, std::string> rows;
  while (std::getline(page, line) && line.starts_with('|')) {
    const std::vector<std::string> cells = split(line, '|');
    rows[cells.at(1).substr(1, cells.at(1).size() - 2)] = split(cells.at(2), '`').at(1);
  }
  return rows;
}

std::vector<AuthPermission> permissions_for(const std::vector<Grant>& grants, const std::string& name) {
  std::map<std::string, AuthAccess> merged;
  for (const Grant& grant : grants) {
    if (!merged.emplace(grant.pattern, grant.access).second) merged[grant.pattern] = AuthAccess::kReadWrite;
  }
  std::vector<AuthPermission> permissions;
  for (const auto& [pattern, access] : merged) {
    std::string key = pattern;
    if (const std::size_t at = key.find("NAME"); at != std::string::npos) key.replace(at, 4, name);
    permissions.push_back(
        {access, key.ends_with('*') ? AuthRange::prefix(key.substr(0, key.size() - 1)) : AuthRange::single(key)});
  }
  return permissions;
}

class RecipePermissions : public ::testing::Test {
 protected:
  // Runs the scenario as a new user, and expects a refused request or none.
  void check(const std::function<void(const Trial&)>& scenario, const std::vector<Grant>& grants, bool expect_refusal) {
    const std::string name = "r" + std::to_string(++runs_);
    testing::add_user(secured_.root, name, permissions_for(grants, name));
    std::stop_source refused;
    ClientOptions options = secured_.options(name);
    options.on_call = [refused](const CallReport& report) mutable {
      if (report.error && report.error->code == Code::kPermissionDenied) refused.request_stop();
    };
    options.log = [refused](const LogLine& line) mutable {
      if (line.text.find("permission denied") != std::string::npos) refused.request_stop();
    };
    const Trial run{Client::open(options).or_throw(), secured_.root, name, refused.get_token()};
    (void)run.user.status().or_throw();  // logs in
    try {
      scenario(run);
    } catch (const Exception& failure) {
      if (failure.error().code == Code::kPermissionDenied) refused.request_stop();
      EXPECT_TRUE(refused.stop_requested()) << failure.what();
    }
    if (expect_refusal) testing::eventually([&] { return refused.stop_requested(); });  // it may be in the background
    EXPECT_EQ(refused.stop_requested(), expect_refusal);
  }

 private:
  const testing::AuthServer secured_{testing::built_server()};
  int runs_ = 0;
};

TEST_F(RecipePermissions, AreSufficientAndNecessary) {
  const auto rows = documented_grants();
  ASSERT_EQ(rows.size(), scenarios().size());
  for (const auto& [recipe, scenario] : scenarios()) {
    SCOPED_TRACE(recipe);
    const std::vector<Grant>& grants = rows.at(recipe);
    check(scenario, grants, false);
    for (std::size_t i = 0; i < grants.size(); ++i) {
      SCOPED_TRACE((grants[i].access == AuthAccess::kRead ? "without reading " : "without writing ") +
                   grants[i].pattern);
      std::vector<Grant> fewer = grants;
      fewer.erase(fewer.begin() + static_cast<std::ptrdiff_t>(i));
      check(scenario, fewer, true);
    }
  }
}

using RecipePermissionsInFallback = testing::InFallback<RecipePermissions>;

TEST_F(RecipePermissionsInFallback, NeedOnlyTheDocumentedAdditions) {
  const auto additions = documented_fallback_ranges();
  for (auto [recipe, grants] : documented_grants()) {
    SCOPED_TRACE(recipe);
    if (const auto added = additions.find(recipe); added != additions.end()) {
      check(scenarios().at(recipe), grants, true);
      grants.insert(grants.end(), {{AuthAccess::kRead, added->second}, {AuthAccess::kWrite, added->second}});
    }
    check(scenarios().at(recipe), grants, false);
  }
}

}  // namespace
}  // namespace conclave::permissions_test
