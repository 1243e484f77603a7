#include "faults/fault_matrix.h"

namespace conclave::matrix {

namespace {

struct Phrase {
  std::string told;
  std::string then;
};

constexpr std::array<const char*, kObjects> kNames = {"`Watch`",
                                                      "`Session`",
                                                      "`Mutex`",
                                                      "`Candidate`",
                                                      "`Registry`",
                                                      "`Discovery`",
                                                      "`ConfigReloader`",
                                                      "`Informer`",
                                                      "C: session and lock",
                                                      "`Watch`, in a client that makes no calls",
                                                      "`Mutex::lock`, waiting"};

// What each object does, by verdict: goes on, anew, lost.
const std::array<std::array<Phrase, 3>, kObjects>& phrases() {
  static const std::array<std::array<Phrase, 3>, kObjects> all = {{
      {{{"nothing", "every change is handed out, once and in order"},
        {"a `gap` before the next events", "read the range again; from `gap->resume` on nothing is missing"},
        {}}},
      {{{"nothing, or `kSuspect` and `kLive` again", "the lease and its keys live"},
        {},
        {"`lost()` fires, `held()` is false, `kLost`", "final: open a new session; the keys are gone"}}},
      {{{"nothing", "the lock is held, `commit` works"},
        {},
        {"`lost()` fires, `held()` is false; `unlock` and `commit` give `kAborted`, those under way perhaps "
         "`kDeadlineExceeded` or `kUnavailable`",
         "the next in line has the lock"}}},
      {{{"nothing", "it leads, in the same term"},
        {"`stop` of `lead` fires", "it stands again, and leads with a higher token"},
        {}}},
      {{{"nothing", "the record stands"},
        {"`kRegistering`, then `kRegistered`", "the record is there again, under a new lease"},
        {}}},
      {{{"nothing", "the list stays, and follows"}, {}, {}}},
      {{{"nothing", "the values stay, and follow"}, {}, {}}},
      {{{"nothing", "what changed is reconciled"},
        {"every key is reconciled again", "what changed is reconciled"},
        {}}},
      {{{"nothing", "the lock is held"},
        {},
        {"`lost` is called, `conclave_lock_held` is 0; unlocking gives `CONCLAVE_ABORTED`, if under way perhaps "
         "`CONCLAVE_DEADLINE_EXCEEDED` or `CONCLAVE_UNAVAILABLE`",
         "as in C++"}}},
      {{{"nothing", "every change is delivered, once and in order"},
        {"a `gap` before the next events", "read the range again; from `gap->resume` on nothing is missing"},
        {}}},
      {{{"nothing", "it acquires the lock once the holder releases it"},
        {},
        {"`kAborted`, or `lost()` fires on a lock that was granted first", "open a new session and wait again"}}},
  }};
  return all;
}

constexpr Verdict kGoesOn = Verdict::kGoesOn;
constexpr Verdict kAnew = Verdict::kAnew;
constexpr Verdict kLost = Verdict::kLost;

std::string limit(const Cell& cell) {
  std::string text = cell.ttls == 0 ? "" : cell.ttls == 1 ? "TTL" : std::to_string(cell.ttls) + " TTL";
  if (cell.seconds > 0) text += (text.empty() ? "" : " + ") + std::to_string(cell.seconds) + " s";
  return text;
}

}  // namespace

const std::vector<Fault>& table() {
  static const std::vector<Fault> all = {
      {.id = "Restarted",
       .name = "The only member is restarted",
       .what = "Killed and started again; the pause is shorter than two thirds of the TTL. A longer one may end "
               "sessions, as when the whole cluster is down.",
       .ttl = std::chrono::seconds(15),
       .cells = {{{kGoesOn, 0, 3},
                  {kGoesOn, 0, 3},
                  {kGoesOn, 0, 3},
                  {kGoesOn, 0, 3},
                  {kGoesOn, 0, 3},
                  {kGoesOn, 0, 3},
                  {kGoesOn, 0, 3},
                  {kGoesOn, 0, 3},
                  {kGoesOn, 0, 3},
                  {kGoesOn, 0, 3},
                  {kGoesOn, 0, 3}}}},
      {.id = "KilledForGood",
       .name = "One of three members is killed for good",
       .what = "The leader, which the program was talking to.",
       .ttl = std::chrono::seconds(15),
       .cells = {{{kGoesOn, 0, 3},
                  {kGoesOn, 0, 3},
                  {kGoesOn, 0, 3},
                  {kGoesOn, 0, 3},
                  {kGoesOn, 0, 3},
                  {kGoesOn, 0, 3},
                  {kGoesOn, 0, 3},
                  {kGoesOn, 0, 3},
                  {kGoesOn, 0, 3},
                  {kGoesOn, 0, 3},
                  {kGoesOn, 0, 3}}}},
      {.id = "Paused",
       .name = "One of three members stands still for 2 TTL",
       .what = "The leader, which the program was talking to; all its threads are stopped, its connections stay open.",
       .ttl = std::chrono::seconds(5),
       .cells = {{{kGoesOn, 0, 3},
                  {kGoesOn, 0, 3},
                  {kGoesOn, 0, 3},
                  {kGoesOn, 0, 3},
                  {kGoesOn, 0, 3},
                  {kGoesOn, 0, 3},
                  {kGoesOn, 0, 3},
                  {kGoesOn, 0, 3},
                  {kGoesOn, 0, 3},
                  {kGoesOn, 0, 3},
                  {kGoesOn, 0, 3}}}},
      {.id = "BlackHole",
       .name = "One of three members cannot be reached any more, without a word",
       .what =
           "The one the program was talking to: its connections stay open and carry nothing, new ones neither (a lost "
           "route, a firewall that forgot).",
       .ttl = std::chrono::seconds(15),
       .cells = {{{kGoesOn, 0, 5},
                  {kGoesOn, 0, 5},
                  {kGoesOn, 0, 5},
                  {kGoesOn, 0, 5},
                  {kGoesOn, 0, 5},
                  {kGoesOn, 0, 5},
                  {kGoesOn, 0, 5},
                  {kGoesOn, 0, 5},
                  {kGoesOn, 0, 5},
                  {kGoesOn, 0, 5},
                  {kGoesOn, 0, 5}}}},
      {.id = "FrozenFollower",
       .name = "A follower freezes",
       .what = "The program was using it. Its threads stop and do not resume; its connections stay open. The limits "
               "count from the start of the fault.",
       .ttl = std::chrono::seconds(15),
       .cells = {{{kGoesOn, 0, 5},
                  {kGoesOn, 0, 5},
                  {kGoesOn, 0, 5},
                  {kGoesOn, 0, 5},
                  {kGoesOn, 0, 5},
                  {kGoesOn, 0, 5},
                  {kGoesOn, 0, 5},
                  {kGoesOn, 0, 5},
                  {kGoesOn, 0, 5},
                  {kGoesOn, 0, 5},
                  {kGoesOn, 0, 5}}}},
      {.id = "Partitioned",
       .name = "A follower is partitioned from the majority",
       .what = "The program was using it and can still reach it. The limits count from the start of the partition. A "
               "write that the follower accepts before it detects the partition times out with `kMayHaveHappened`.",
       .ttl = std::chrono::seconds(15),
       .cells = {{{kGoesOn, 0, 5},
                  {kGoesOn, 0, 10},
                  {kGoesOn, 0, 10},
                  {kGoesOn, 0, 5},
                  {kGoesOn, 0, 5},
                  {kGoesOn, 0, 5},
                  {kGoesOn, 0, 5},
                  {kGoesOn, 0, 5},
                  {kGoesOn, 0, 10},
                  {kGoesOn, 0, 5},
                  {kGoesOn, 0, 5}}}},
      {.id = "LeaderChange",
       .name = "Another member becomes the leader",
       .what = "Nobody fails.",
       .ttl = std::chrono::seconds(15),
       .cells = {{{kGoesOn, 0, 3},
                  {kGoesOn, 0, 3},
                  {kGoesOn, 0, 3},
                  {kGoesOn, 0, 3},
                  {kGoesOn, 0, 3},
                  {kGoesOn, 0, 3},
                  {kGoesOn, 0, 3},
                  {kGoesOn, 0, 3},
                  {kGoesOn, 0, 3},
                  {kGoesOn, 0, 3},
                  {kGoesOn, 0, 3}}}},
      {.id = "Down",
       .name = "The whole cluster is down for 2 TTL",
       .what = "Killed, and started again with its data.",
       .ttl = std::chrono::seconds(2),
       .cells = {{{kGoesOn, 0, 5},
                  {kLost, 1, 0},
                  {kLost, 1, 0},
                  {kAnew, 1, 5},
                  {kAnew, 0, 5},
                  {kGoesOn, 0, 5},
                  {kGoesOn, 0, 5},
                  {kGoesOn, 0, 5},
                  {kLost, 1, 0},
                  {kGoesOn, 0, 5},
                  {kLost, 1, 0}}}},
      {.id = "Compacted",
       .name = "The history is compacted while the program is away",
       .what = "Its only endpoint is down; others change keys, and compact to the newest revision, before it is back.",
       .ttl = std::chrono::seconds(15),
       .cells = {{{kAnew, 0, 5},
                  {kGoesOn, 0, 5},
                  {kGoesOn, 0, 5},
                  {kGoesOn, 0, 5},
                  {kGoesOn, 0, 5},
                  {kGoesOn, 0, 5},
                  {kGoesOn, 0, 5},
                  {kAnew, 0, 5},
                  {kGoesOn, 0, 5},
                  {kAnew, 0, 5},
                  {kGoesOn, 0, 5}}}},
      {.id = "Restored",
       .name = "The cluster is restored from older data",
       .what = "Everything after the backup is gone, and revisions go back: that is how a program notices. One that "
               "heard nothing "
               "of the cluster since the backup cannot tell, and goes on.",
       .ttl = std::chrono::seconds(6),
       .cells = {{{kAnew, 0, 10},
                  {kLost, 1, 0},
                  {kLost, 1, 0},
                  {kAnew, 1, 5},
                  {kAnew, 1, 5},
                  {kGoesOn, 0, 10},
                  {kGoesOn, 0, 10},
                  {kAnew, 0, 10},
                  {kLost, 1, 0},
                  {kAnew, 0, 10},
                  {kLost, 1, 0}}}},
  };
  return all;
}

std::string page() {
  std::string text =
      "# What your program is told when the cluster fails\n\n"
      "Made from the table that the test `sdk_fault_matrix_process_test` holds the SDK against: do not edit it "
      "here.\n\n"
      "*Within* counts from the end of the fault, and for a loss from its begin: a session is lost at the latest one "
      "TTL "
      "after the last keepalive that was\nacknowledged had been sent. Calls that are under way meanwhile end with "
      "their "
      "deadline and tell whether anything may have happened\n([the SDK](../sdk.md)). All of it can be tried in your "
      "own "
      "tests with `conclave::testing::Cluster`.\n";
  for (const Fault& fault : table()) {
    text += "\n## " + fault.name + "\n\n" + fault.what +
            "\n\n| object | the program is told | within | then |\n|---|---|---|---|\n";
    for (std::size_t object = 0; object < kObjects; ++object) {
      const Cell& cell = fault.cells[object];
      const Phrase& phrase = phrases()[object][static_cast<std::size_t>(cell.verdict)];
      text +=
          std::string("| ") + kNames[object] + " | " + phrase.told + " | " + limit(cell) + " | " + phrase.then + " |\n";
    }
  }
  return text;
}

}  // namespace conclave::matrix
