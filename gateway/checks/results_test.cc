#include "gateway/checks/results.h"

#include <gtest/gtest.h>

namespace gateway {
namespace {

using namespace std::chrono_literals;
using Contact = probe::Outcome::Contact;

probe::Outcome failure_with(Contact contact) { return {.health = conclave::Health::critical("x"), .contact = contact}; }

TEST(Results, AnOutageBeginsWithoutAConnectionOrAMinuteAfterAFailedStart) {
  ActiveCheck check;
  const auto outage_after = [&](Contact contact, std::int64_t now_ms) {
    apply_result(check, {failure_with(contact), conclave::Health::critical("x")}, now_ms);
    return std::vector{check.outage.from_ms, check.outage.until_ms};
  };
  EXPECT_EQ(outage_after(Contact::kRefused, 1000), (std::vector<std::int64_t>{0, 0}));
  EXPECT_EQ(outage_after(Contact::kRefused, 61'000), (std::vector<std::int64_t>{0, 0}));
  EXPECT_EQ(outage_after(Contact::kRefused, 62'000), (std::vector<std::int64_t>{62'000, 0}));
  EXPECT_EQ(outage_after(Contact::kNone, 63'000), (std::vector<std::int64_t>{62'000, 0}));
  EXPECT_EQ(outage_after(Contact::kResponse, 64'000), (std::vector<std::int64_t>{62'000, 64'000}));
  EXPECT_EQ(outage_after(Contact::kNone, 65'000), (std::vector<std::int64_t>{65'000, 0}));
}

TEST(Results, AProcessThatOnlyHangsHasNoOutage) {
  ActiveCheck check;
  check.failures = 2;
  ProbeSeries series;
  const auto apply = [&](const probe::Outcome& outcome, std::int64_t now_ms) {
    return apply_result(check, series.add(check, outcome, {}, {}), now_ms).kind;
  };
  apply({.contact = Contact::kResponse}, 1000);
  EXPECT_EQ(apply(failure_with(Contact::kAccepted), 2000), Effect::Kind::kNone);
  apply(failure_with(Contact::kAccepted), 3000);
  EXPECT_FALSE(check.responds);
  EXPECT_EQ(check.outage.from_ms, 0);
  apply(failure_with(Contact::kRefused), 4000);
  EXPECT_EQ(check.outage.from_ms, 4000);
}

TEST(Results, AnUnprobedCheckBeginsAnOutageAndGetsItsResultBack) {
  ActiveCheck check;
  apply_result(check, {{.contact = Contact::kResponse}, conclave::Health::warning("x")}, 1000);
  withhold(check, true, 2000);
  EXPECT_EQ(check.health, conclave::Health::critical("no gateway runs the check"));
  EXPECT_EQ(check.outage.from_ms, 2000);
  EXPECT_FALSE(Checks{.active = {check}}.unresponsive());  // it keeps its ID
  withhold(check, false, 3000);
  EXPECT_EQ(check.health.level, conclave::HealthLevel::kWarning);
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
