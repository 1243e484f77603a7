#include "gateway/checks/results.h"

#include <gtest/gtest.h>

namespace gateway {
namespace {

using namespace std::chrono_literals;
using Contact = probe::Outcome::Contact;

probe::Outcome failure_with(Contact contact) { return {.health = conclave::Health::critical("x"), .contact = contact}; }

TEST(Results, OnlyTheFirstProbeOfACheckIgnoresItsThresholds) {
  const probe::Outcome success{.contact = Contact::kResponse};
  const probe::Outcome failure = failure_with(Contact::kRefused);
  for (const bool passes : {true, false}) {
    ActiveCheck check;
    check.health = passes ? failure.health : success.health;
    check.successes = check.failures = 3;
    const auto passes_after = [&](const probe::Outcome& outcome) {  // at a gateway that has just taken over
      apply_result(check, ProbeSeries().add(check, outcome, {}, {}), 1000);
      return check.shown_health().level == conclave::HealthLevel::kPassing;
    };
    EXPECT_EQ(passes_after(passes ? success : failure), passes);
    for (int i = 0; i < 2; ++i) EXPECT_EQ(passes_after(passes ? failure : success), passes);
    check.unprobed = true;
    EXPECT_EQ(passes_after(passes ? failure : success), !passes);
  }
}

TEST(Results, SilenceDeregistersOnlyAfterTwoSignsOfConnectivity) {
  ProbeSeries series;
  std::chrono::steady_clock::time_point now(1h);
  Connectivity connectivity{.reached = now};
  const auto may_deregister = [&](const probe::Outcome& outcome, bool reached_another) {
    if (reached_another) connectivity.reached = now + 1s;
    return series.add({}, outcome, connectivity, now += 2s).may_deregister;
  };
  const probe::Outcome silence = failure_with(Contact::kNone);
  EXPECT_FALSE(may_deregister(silence, true));  // the other probe may precede the fault
  for (int i = 0; i < 5; ++i) EXPECT_FALSE(may_deregister(silence, false));
  EXPECT_FALSE(may_deregister(silence, true));  // this probe may have begun before the repair
  EXPECT_TRUE(may_deregister(silence, true));
  may_deregister({.contact = Contact::kResponse}, true);
  probe::Outcome refused = failure_with(Contact::kRefused);
  EXPECT_TRUE(may_deregister(refused, false));
  refused.lookup_failed = true;  // the instance may have moved
  for (int i = 0; i < 5; ++i) EXPECT_FALSE(may_deregister(refused, true));
}

}  // namespace
}  // namespace gateway
