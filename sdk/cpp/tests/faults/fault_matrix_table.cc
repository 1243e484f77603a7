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
                                                      "`Mutex::lock`, waiting",
                                                      "`Session` with `reopen`"};

// What each object does, by verdict: goes on, anew, lost.
const std::array<std::array<Phrase, 3>, kObjects>& phrases() {
  static const std::array<std::array<Phrase, 3>, kObjects> all = {{
      {{{"none", "every change is delivered, once and in order"},
        {"a `gap` before the next events", "read the range again; events are complete from `gap->resume`"},
        {}}},
      {{{"none, or `kSuspect` followed by `kLive`", "the lease and its keys remain"},
        {},
        {"`lost()` fires, `held()` is false, `kLost`", "its keys are deleted; open a new session"}}},
      {{{"none", "the lock is held, `commit` succeeds"},
        {},
        {"`lost()` fires, `held()` is false; `unlock` and `commit` return `kAborted`; calls in flight may return "
         "`kDeadlineExceeded` or `kUnavailable`",
         "the next waiter acquires the lock"}}},
      {{{"none", "it remains leader in the same term"},
        {"the stop token of `lead` fires", "it campaigns again and leads with a higher fencing token"},
        {}}},
      {{{"none", "the instance stays registered"},
        {"`kRegistering`, then `kRegistered`", "the instance is registered again under a new lease"},
        {}}},
      {{{"none", "the list stays available and updates resume"}, {}, {}}},
      {{{"none", "the configuration stays available and updates resume"}, {}, {}}},
      {{{"none", "changed keys are reconciled"}, {"every key is reconciled again", "changed keys are reconciled"}, {}}},
      {{{"none", "the lock is held"},
        {},
        {"`lost` is called, `conclave_lock_held` is 0; unlocking returns `CONCLAVE_ABORTED`; calls in flight may "
         "return `CONCLAVE_DEADLINE_EXCEEDED` or `CONCLAVE_UNAVAILABLE`",
         "as in C++"}}},
      {{{"none", "every change is delivered, once and in order"},
        {"a `gap` before the next events", "read the range again; events are complete from `gap->resume`"},
        {}}},
      {{{"none", "it acquires the lock once the holder releases it"},
        {},
        {"`kAborted`, or `lost()` fires on a lock that was granted first", "open a new session and wait again"}}},
      {{{"none, or `kSuspect` followed by `kLive`", "the lease and its locks remain"},
        {"`kLost`, then `kLive`; `lost()` fires on its locks", "the same `Mutex` locks again under a new lease"},
        {}}},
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
       .what = "The member is killed and restarts within two thirds of the TTL. A longer outage may end sessions, as "
               "when the whole cluster is down.",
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
                  {kGoesOn, 0, 3},
                  {kGoesOn, 0, 3}}}},
      {.id = "KilledForGood",
       .name = "The leader crashes permanently",
       .what = "The client was using the leader. The other two members keep quorum.",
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
                  {kGoesOn, 0, 3},
                  {kGoesOn, 0, 3}}}},
      {.id = "Paused",
       .name = "The leader stalls for 2 TTL",
       .what =
           "The client was using the leader of three members. The process is suspended, but its connections stay open.",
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
                  {kGoesOn, 0, 3},
                  {kGoesOn, 0, 3}}}},
      {.id = "BlackHole",
       .name = "One of three members becomes unreachable",
       .what = "The client was using this member. Traffic on existing and new client connections is silently dropped, "
               "as after a routing or firewall failure.",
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
                  {kGoesOn, 0, 5},
                  {kGoesOn, 0, 5}}}},
      {.id = "FrozenFollower",
       .name = "A follower freezes",
       .what = "The client was using this follower. Its threads stop and do not resume; its connections stay open. The "
               "limits count from the start of the fault.",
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
                  {kGoesOn, 0, 5},
                  {kGoesOn, 0, 5}}}},
      {.id = "Partitioned",
       .name = "A follower is partitioned from the majority",
       .what = "The client was using this follower and can still reach it. The limits count from the start of the "
               "partition. A write that the follower accepts before it detects the partition times out with "
               "`kMayHaveHappened`.",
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
                  {kGoesOn, 0, 5},
                  {kGoesOn, 0, 10}}}},
      {.id = "LeaderChange",
       .name = "Another member becomes the leader",
       .what = "Leadership changes without a member failure.",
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
                  {kGoesOn, 0, 3},
                  {kGoesOn, 0, 3}}}},
      {.id = "Down",
       .name = "The whole cluster is down for 2 TTL",
       .what = "All members are killed and later restart with their data.",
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
                  {kLost, 1, 0},
                  {kAnew, 1, 5}}}},
      {.id = "Compacted",
       .name = "The history is compacted while the client is disconnected",
       .what =
           "While the client's only endpoint is down, other clients change keys and compact to the latest revision.",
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
                  {kGoesOn, 0, 5},
                  {kGoesOn, 0, 5}}}},
      {.id = "Restored",
       .name = "The cluster is restored from older data",
       .what = "All changes made after the backup are lost. The client detects this because the revision decreases. A "
               "client that has received no response since the backup cannot detect it and continues.",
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
                  {kLost, 1, 0},
                  {kAnew, 1, 5}}}},
  };
  return all;
}

std::string page() {
  std::string text =
      "# SDK behaviour under cluster faults\n\n"
      "Each table shows how the SDK notifies the application of a fault, and the resulting state. Calls in flight\n"
      "end by their deadline and report an [outcome](errors.md). You can inject these faults in\n"
      "[your own tests](testing.md).\n\n"
      "*Within* counts from the end of a temporary fault, or from the start of a permanent one. For a lost session\n"
      "or lock it always counts from the start: a session is lost at most one TTL after its last acknowledged\n"
      "keepalive was sent.\n\n"
      "This page is generated; edit `sdk/cpp/tests/faults/fault_matrix_table.cc` instead. The fault matrix test\n"
      "checks every row, with a margin of 8 s for loaded machines.\n";
  for (const Fault& fault : table()) {
    text += "\n## " + fault.name + "\n\n" + fault.what +
            "\n\n| Object | Notification | Within | Result |\n|---|---|---|---|\n";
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
