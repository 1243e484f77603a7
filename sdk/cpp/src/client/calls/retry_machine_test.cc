#include "client/calls/retry_machine.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <array>
#include <string>
#include <vector>

#include "client/core.h"

namespace conclave::internal::retry_machine_test {
namespace {

using namespace std::chrono_literals;
using Actions = RetryMachine::Actions;
using Event = RetryMachine::Event;
using Finding = Probes::Finding;
using Retry = AttemptFailure::Retry;
using Time = std::chrono::milliseconds;

constexpr TimePoint kStart{1h};

struct Input {
  Time at;
  Event event;
};

Input fails(Time at, int attempt, Retry retry, bool may_have_happened = false) {
  return {at, {Event::Kind::kFailed, attempt, retry, may_have_happened}};
}
Input probed(Time at, int attempt, Finding finding) {
  return {at, {.kind = Event::Kind::kProbed, .attempt = attempt, .finding = finding}};
}

Request read() { return {.method = method::kRange}; }
Request identified(std::size_t bytes = 0) { return {method::kOnceWrite, std::string(bytes, '.'), Effect::kIdempotent}; }
Request unrepeatable() { return {.method = method::kPut, .effect = Effect::kOnce}; }

// No attempt gets a response. `expected` has the time in milliseconds and the action: the endpoint of an attempt, as a
// capital letter on a new connection; `-` and the number of a replaced attempt; `$` for the use of the retry budget.
struct Case {
  const char* name;
  const char* expected;
  Request request = read();
  Purpose purpose = Purpose::kRecipe;
  Time timeout = 5s;
  std::uint64_t endpoints = 0b111;
  std::uint64_t failing = 0;
  std::vector<Input> inputs = {};
  bool has_budget = true;
  Time connects_at = 0ms;
  Time transfers_until = 0ms;
  Time held_up_until = 0ms;
  bool lists_probes = false;
};

const std::vector<Case>& cases() {
  using enum Purpose;
  static const std::vector<Case> all{
      {"EachCopyGoesToTheNextEndpoint", "0 a, 1000 B, 2667 C, 4334 A, 5000 timeout"},
      {.name = "OneEndpointHasTheSameDelays", .expected = "0 a, 1000 A, 2667 A, 4334 A, 5000 timeout", .endpoints = 1},
      {.name = "TheOldestAndTheLatestThreeStayOpen",
       .expected = "0 a, 1000 B, 3000 C, 7000 A, 15000 -2 B, 23000 -3 A, 30000 timeout",
       .timeout = 30s},
      {.name = "AShortReadCopiesSooner", .expected = "0 a, 400 B, 800 C, 1200 timeout", .timeout = 1200ms},
      {.name = "AShortWriteDoesNot",
       .expected = "0 a, 1000 B, 1200 timeout",
       .request = identified(),
       .timeout = 1200ms},
      {.name = "ALargeWriteHasOneLaterCopy",
       .expected = "0 a, 3400 B, 10200 -2 C, 23800 -3 B, 43800 -4 C, 60000 timeout",
       .request = identified(1'000'000),
       .timeout = 60s},
      {.name = "AnExpiredCallIsNotSent", .expected = "0 timeout", .timeout = 0ms},
      {.name = "AHealthyMemberGetsTheCopyBeforeAFailedOne",
       .expected = "0 a, 1000 C, 2667 B, 4334 A, 5000 timeout",
       .failing = 0b010},
      {.name = "TheOnlyHealthyMemberGetsOneOnceTheOthersRefuse",
       .expected = "0 a, 1000 B, 1052 b, 2667 A, 4334 A, 5000 timeout",
       .endpoints = 0b011,
       .failing = 0b010,
       .inputs = {fails(1010ms, 2, Retry::kFree)}},
      {.name = "ATransferIsProgress", .expected = "0 a, 3500 B, 5000 timeout", .transfers_until = 2600ms},
      {.name = "ABacklogExcusesFiveSeconds",
       .expected = "0 a, 5500 B, 6000 timeout",
       .timeout = 6s,
       .held_up_until = 1h},
      {.name = "ProbesBecomeRarer",
       .expected = "0 a, 500 probe, 1250 probe, 2750 probe, 5500 probe, 8250 probe, 9000 timeout",
       .request = unrepeatable(),
       .timeout = 9s,
       .lists_probes = true},
      {.name = "OneEndpointIsNotProbed",
       .expected = "0 a, 1000 A, 2667 A, 4334 A, 5000 timeout",
       .endpoints = 1,
       .lists_probes = true},

      {.name = "AFailureIsRetriedElsewhereAndThenAfterAPause",
       .expected = "0 a, 10 b, 20 c, 72 a, 200 timeout",
       .timeout = 200ms,
       .inputs = {fails(10ms, 1, Retry::kFree), fails(20ms, 2, Retry::kFree), fails(30ms, 3, Retry::kFree)}},
      {.name = "RetriesSkipAMemberThatStillHasAnAttempt",
       .expected = "0 a, 1000 B, 1010 c, 1062 b, 2667 C, 4334 A, 5000 timeout",
       .inputs = {fails(1010ms, 2, Retry::kFree), fails(1020ms, 3, Retry::kFree)}},
      {.name = "AMemberThatKeepsRefusingDoesNotGetEveryCopy",
       .expected = "0 a, 1000 B, 3000 C, 11000 A, 12000 timeout",
       .request = identified(),
       .purpose = kApplication,
       .timeout = 12s,
       .inputs = {fails(3010ms, 3, Retry::kBudgeted)},
       .has_budget = false},
      {.name = "AttemptsThatFailTogetherGetOneReplacement",
       .expected = "0 a, 1000 A, 1542 a, 3209 A, 4876 A, 5000 timeout",
       .endpoints = 1,
       .inputs = {fails(1500ms, 1, Retry::kFree), fails(1501ms, 2, Retry::kFree)}},
      {.name = "AFinalErrorOfAnyAttemptEndsTheCall",
       .expected = "0 a, 1000 B, 1500 failed",
       .inputs = {fails(1500ms, 1, Retry::kNever)}},
      {.name = "AFailureAtTheDeadlineIsTheResult",
       .expected = "0 a, 4998 failed",
       .request = unrepeatable(),
       .inputs = {fails(4998ms, 1, Retry::kFree)}},

      {.name = "ACopyOfTheApplicationUsesTheBudget",
       .expected = "0 a, 1000 $ B, 2667 $ C, 4334 $ A, 5000 timeout",
       .purpose = kApplication},
      {.name = "WithoutBudgetACopyWaitsForTheLongestDelay",
       .expected = "0 a, 8000 B, 16000 C, 20000 timeout",
       .purpose = kApplication,
       .timeout = 20s,
       .has_budget = false},
      {.name = "AnIdentifiedWriteHasTwoFreeCopies",
       .expected = "0 a, 1000 B, 3000 C, 11000 A, 12000 timeout",
       .request = identified(),
       .purpose = kApplication,
       .timeout = 12s,
       .has_budget = false},
      {.name = "AFailoverNeedsNoBudget",
       .expected = "0 a, 10 b, 1260 A, 1300 over budget",
       .purpose = kApplication,
       .inputs = {fails(10ms, 1, Retry::kFreeElsewhere), probed(1260ms, 2, Finding::kSilent),
                  fails(1290ms, 2, Retry::kBudgeted), fails(1300ms, 3, Retry::kBudgeted)},
       .has_budget = false},
      {.name = "AFailedProbeCausesOneFailover",
       .expected = "0 a, 1250 B, 2000 timeout",
       .purpose = kApplication,
       .timeout = 2s,
       .inputs = {probed(1250ms, 1, Finding::kSilent), fails(1251ms, 2, Retry::kBudgeted)},
       .has_budget = false},
      {.name = "AnOpenAttemptOutlastsTheBudget",
       .expected = "0 a, 1000 B, 2667 C, 5000 timeout",
       .request = identified(),
       .purpose = kApplication,
       .inputs = {fails(1010ms, 2, Retry::kBudgeted)},
       .has_budget = false},

      {.name = "AnUnrepeatableWriteIsSentOnce",
       .expected = "0 a, 10 failed",
       .request = unrepeatable(),
       .inputs = {fails(10ms, 1, Retry::kFree, true)}},
      {.name = "ItIsRetriedIfNothingHappened",
       .expected = "0 a, 10 b, 5000 timeout",
       .request = unrepeatable(),
       .inputs = {fails(10ms, 1, Retry::kFree)}},
      {.name = "ItsStalledHandshakeIsReplaced",
       .expected = "0 a, 1000 abort, 1000 b, 2667 abort, 2667 c, 5000 timeout",
       .request = unrepeatable(),
       .connects_at = 3500ms},
      {.name = "ItEndsWhenItsMemberIsGone",
       .expected = "0 a, 2750 abort, 2750 failed",
       .request = unrepeatable(),
       .inputs = {probed(510ms, 1, Finding::kSilent)}},
      {.name = "ItWaitsForAnElection",
       .expected = "0 a, 5000 timeout",
       .request = unrepeatable(),
       .inputs = {probed(510ms, 1, Finding::kNoLeader)}},
      {.name = "ItEndsWithoutATimeout",
       .expected = "0 a, 30250 abort, 30250 failed",
       .request = unrepeatable(),
       .timeout = 24h},

      {.name = "ALoginOutlastsTheCallTimeoutWithTwoAttempts",
       .expected = "0 a, 2000 B, 6000 -2 C, 14000 -3 B, 30000 -4 C, 60000 -5 B, 90000 -6 C, 120000 timeout",
       .purpose = kLogin},
      {.name = "ItsFailuresDoNot",
       .expected = "0 a, 2000 B, 5500 c, 5700 failed",
       .purpose = kLogin,
       .inputs = {fails(5500ms, 2, Retry::kFree), fails(5600ms, 1, Retry::kFree), fails(5700ms, 3, Retry::kFree)}},
      {.name = "ItsFirstCopyGoesToAnotherMemberAfterAllHaveRefused",
       .expected =
           "0 a, 10 b, 20 c, 72 a, 2072 B, 6072 -5 C, 14072 -6 B, 30072 -7 C, 60072 -8 B, 90072 -9 C, 120000 timeout",
       .purpose = kLogin,
       .inputs = {fails(10ms, 1, Retry::kFree), fails(20ms, 2, Retry::kFree), fails(30ms, 3, Retry::kFree)}},
      {.name = "ItsRefusedCopyIsReplacedAtOnce",
       .expected = "0 a, 2000 B, 6000 -2 C, 6010 b, 14000 -4 C, 30000 -5 B, 60000 -6 C, 90000 -7 B, 120000 timeout",
       .purpose = kLogin,
       .inputs = {fails(6010ms, 3, Retry::kFree)}},
      {.name = "ARefreshWaitsHalfOfItsTime", .expected = "0 a, 2500 B, 5000 timeout", .purpose = kRefresh},
      {.name = "ButLeavesAFailedMember",
       .expected = "0 a, 1250 B, 3750 -2 C, 5000 timeout",
       .purpose = kRefresh,
       .inputs = {probed(1250ms, 1, Finding::kSilent)}},
  };
  return all;
}

std::string describe(const Actions& actions, const std::vector<Attempt>& attempts, bool lists_probes) {
  std::string text = actions.uses_budget ? " $" : "";
  if (actions.replaced != 0) text += " -" + std::to_string(actions.replaced);
  if (actions.send != Actions::Send::kNo)
    text += {' ', (actions.send == Actions::Send::kAttempt ? "abc" : "ABC")[attempts.back().endpoint]};
  if (actions.abort != Actions::Abort::kNo) text += " abort";
  if (actions.probe && lists_probes) text += " probe";
  return text + std::array{"", " failed", " over budget", " timeout"}.at(static_cast<std::size_t>(actions.end));
}

std::string play(const Case& test) {
  RetryMachine machine(choose_retry_policy(test.request, {test.purpose, kStart + test.timeout}, Tuning(), kStart));
  std::vector<Input> inputs = test.inputs;
  std::string trace;
  for (Input next{}; trace.size() < 1000;) {
    const bool sent = next.event.last_sent = next.at >= test.connects_at;
    next.event.transferring = next.at < test.transfers_until;
    next.event.members = {.active = test.endpoints, .healthy = test.endpoints & ~test.failing};
    next.event.has_budget = test.has_budget;
    next.event.held_up = next.at < test.held_up_until;
    next.event.random = 42;  // the first of two or three endpoints, and a pause of 42 ms
    const Actions actions = machine.step(next.event, kStart + next.at);
    if (const std::string text = describe(actions, machine.attempts(), test.lists_probes); !text.empty())
      trace += (trace.empty() ? "" : ", ") + std::to_string(next.at.count()) + text;
    if (actions.end != Actions::End::kNo) break;
    const Time wake_at = std::chrono::ceil<Time>(actions.wake_at - kStart);
    if (actions.abort != Actions::Abort::kNo) {
      next = fails(next.at, machine.attempts().back().id, Retry::kFree, sent);
    } else if (!inputs.empty() && inputs.front().at <= wake_at) {
      next = inputs.front();
      inputs.erase(inputs.begin());
    } else {
      next = {std::max(wake_at, next.at), {}};
    }
  }
  return trace;
}

TEST(RetryMachine, FollowsItsRule) {
  for (const Case& test : cases()) EXPECT_EQ(play(test), test.expected) << test.name;
}

}  // namespace
}  // namespace conclave::internal::retry_machine_test
