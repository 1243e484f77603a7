#include <algorithm>
#include <utility>

#include "faults/fault_matrix.h"

namespace conclave::matrix {

namespace {

constexpr std::array<const char*, kObjects> kNames = {
    "`Watch`",          "`Session`",  "`Mutex`", "`Candidate`",  "`Registry`",  "`Discovery`",
    "`ConfigReloader`", "`Informer`", "C lock",  "idle `Watch`", "lock waiter", "reopening `Session`"};

constexpr const char* kIntroduction = R"(# SDK behaviour under cluster faults

After a fault, each SDK object continues, recovers or is lost within the time shown. Calls in flight end by their
deadline and report an [outcome](errors.md). You can inject these faults in [your own tests](testing.md).

Times count from the end of a temporary fault, or from the start of a permanent one. A loss always counts from the
start: a session is lost at most one TTL after its last acknowledged keepalive was sent. The client is using the
affected member, which is one of three unless stated otherwise.

| Fault | Continues | Recovers | Lost |
|---|---|---|---|
)";

constexpr const char* kLegend = R"(
**Continues.** Leases, locks, leadership and registrations remain. Watches deliver every change once and in order, also
an idle `Watch`, whose client makes no calls. Cached instances and configuration stay available, and updates resume.
The application is not notified, except that a session may report `kSuspect` and then `kLive`.

**Recovers.** The application is notified, and the object works again:

- A `Watch` reports a `gap`. Read the range again; events are complete from `gap->resume`.
- A `Candidate` fires the stop token of `lead`, campaigns again and leads with a higher fencing token.
- A `Registry` reports `kRegistering`, then `kRegistered` under a new lease.
- An `Informer` reconciles every key again.
- A `Session` with `reopen` reports `kLost`, then `kLive`. Its locks are lost, and the same `Mutex` can lock again.

**Lost.** `lost()` fires and `held()` is false. Open a new session.

- A `Session` reports `kLost`, and its keys are deleted.
- A `Mutex` passes to the next waiter. `unlock` and `commit` return `kAborted`; calls in flight may return
  `kDeadlineExceeded` or `kUnavailable`. In C, `lost` is called, `conclave_lock_held` is 0, and the codes correspond.
- A lock waiter gets `kAborted`, or `lost()` fires on a lock that was granted first.

`scripts/test --all -R long_sdk_fault_matrix` checks every time as published, on an idle machine. The default test run
adds 8 s for loaded machines. This page is generated from `sdk/cpp/tests/faults/fault_matrix_table.cc`.
)";

constexpr Verdict kGoesOn = Verdict::kGoesOn;
constexpr Verdict kAnew = Verdict::kAnew;
constexpr Verdict kLost = Verdict::kLost;

std::string limit(const Cell& cell) {
  std::string text = cell.ttls == 0 ? "" : cell.ttls == 1 ? "TTL" : std::to_string(cell.ttls) + " TTL";
  if (cell.seconds > 0) text += (text.empty() ? "" : " + ") + std::to_string(cell.seconds) + " s";
  return text;
}

std::array<Cell, kObjects> cells(Cell usual, const std::vector<std::pair<Cell, std::vector<Object>>>& exceptions = {}) {
  std::array<Cell, kObjects> all;
  all.fill(usual);
  for (const auto& [cell, objects] : exceptions) {
    for (const Object object : objects) all[object] = cell;
  }
  return all;
}

// The objects with this verdict, grouped by limit.
std::string describe(const Fault& fault, Verdict verdict) {
  std::string text;
  std::string most;
  for (const Cell& cell : fault.cells) {
    if (cell.verdict != verdict || &*std::ranges::find(fault.cells, cell) != &cell) continue;
    const auto count = static_cast<std::size_t>(std::ranges::count(fault.cells, cell));
    if (count > kObjects / 2) {
      most = (count == kObjects ? "All: " : "All others: ") + limit(cell) + ". ";
      continue;
    }
    std::string names;
    for (std::size_t object = 0; object < kObjects; ++object) {
      if (fault.cells[object] == cell) names += (names.empty() ? "" : ", ") + std::string(kNames[object]);
    }
    text += names + ": " + limit(cell) + ". ";
  }
  return text + most;
}

}  // namespace

const std::vector<Fault>& table() {
  static const std::vector<Fault> all = {
      {.id = "Restarted",
       .name = "The only member is restarted",
       .what = "It is back within two thirds of the TTL; a longer outage may end sessions.",
       .ttl = std::chrono::seconds(15),
       .cells = cells({kGoesOn, 0, 3})},
      {.id = "KilledForGood",
       .name = "The leader crashes permanently",
       .what = "The others keep quorum.",
       .ttl = std::chrono::seconds(15),
       .cells = cells({kGoesOn, 0, 3})},
      {.id = "Paused",
       .name = "The leader stalls for 2 TTL",
       .what = "Its connections stay open.",
       .ttl = std::chrono::seconds(5),
       .cells = cells({kGoesOn, 0, 3})},
      {.id = "BlackHole",
       .name = "One of three members becomes unreachable",
       .what = "Client traffic is silently dropped, as by a firewall.",
       .ttl = std::chrono::seconds(15),
       .cells = cells({kGoesOn, 0, 5})},
      {.id = "FrozenFollower",
       .name = "A follower freezes",
       .what = "It never resumes, and its connections stay open.",
       .ttl = std::chrono::seconds(15),
       .cells = cells({kGoesOn, 0, 5})},
      {.id = "Partitioned",
       .name = "A follower is partitioned from the majority",
       .what = "The client still reaches it. Without exactly-once writes, a write that it accepts before it detects "
               "the partition times out with `kMayHaveHappened`.",
       .ttl = std::chrono::seconds(15),
       .cells = cells({kGoesOn, 0, 5}, {{{kGoesOn, 0, 10}, {kSession, kMutex, kC, kReopening}}})},
      {.id = "LeaderChange",
       .name = "Another member becomes the leader",
       .what = "No member fails.",
       .ttl = std::chrono::seconds(15),
       .cells = cells({kGoesOn, 0, 3})},
      {.id = "Down",
       .name = "The whole cluster is down for 2 TTL",
       .what = "It restarts with its data.",
       .ttl = std::chrono::seconds(2),
       .cells = cells({kGoesOn, 0, 5}, {{{kLost, 1, 0}, {kSession, kMutex, kC, kLockWaiter}},
                                        {{kAnew, 1, 5}, {kElection, kReopening}},
                                        {{kAnew, 0, 5}, {kRegistry}}})},
      {.id = "Compacted",
       .name = "The history is compacted while the client is disconnected",
       .what = "The client's only endpoint is down meanwhile.",
       .ttl = std::chrono::seconds(15),
       .cells = cells({kGoesOn, 0, 5}, {{{kAnew, 0, 5}, {kWatch, kInformer, kWatchOnly}}})},
      {.id = "Restored",
       .name = "The cluster is restored from older data",
       .what = "The client detects that the revision has fallen or jumped, unless it has received no response since "
               "the backup.",
       .ttl = std::chrono::seconds(6),
       .cells = cells({kGoesOn, 0, 10}, {{{kAnew, 0, 10}, {kWatch, kInformer, kWatchOnly}},
                                         {{kLost, 1, 0}, {kSession, kMutex, kC, kLockWaiter}},
                                         {{kAnew, 1, 5}, {kElection, kRegistry, kReopening}}})},
  };
  return all;
}

std::string page() {
  std::string text = kIntroduction;
  for (const Fault& fault : table()) {
    text += "| **" + fault.name + ".** " + fault.what + " |";
    for (const Verdict verdict : {kGoesOn, kAnew, kLost}) text += " " + describe(fault, verdict) + "|";
    text += "\n";
  }
  return text + kLegend;
}

}  // namespace conclave::matrix
