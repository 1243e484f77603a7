#include "client/identity/identity.h"

#include <gtest/gtest.h>

#include <vector>

#include "client/identity/envelope.h"
#include "conclave/testing.h"

namespace conclave::internal::identity_test {
namespace {

using namespace std::chrono_literals;
using End = Identity::End;
using Step = Identity::Step;

class RegisteredIdentity : public ::testing::Test {
 protected:
  RegisteredIdentity() {
    EXPECT_EQ(identity.next(nullptr), Step::kRegister);
    identity.registered("SUQ=");
  }

  Ticket take() {
    Ticket ticket;
    EXPECT_EQ(identity.next(&ticket), Step::kIdentified);
    return ticket;
  }
  static std::string json(const std::string& numbers) { return R"({"client":"SUQ=",)" + numbers + "}"; }

  Identity identity;
};

TEST(Identity, LetsOneCallRegisterAtATime) {
  Identity identity;
  EXPECT_EQ(identity.next(nullptr), Step::kRegister);
  const std::stop_token changed = identity.changed().next();
  EXPECT_EQ(identity.next(nullptr), Step::kWait);
  identity.registration_failed();
  EXPECT_TRUE(changed.stop_requested());
  EXPECT_EQ(identity.next(nullptr), Step::kRegister);
  EXPECT_FALSE(identity.supported());
}

TEST(Identity, AsksAnUnsupportingClusterAgainWithoutDelayingOtherWrites) {
  Identity identity;
  ASSERT_EQ(identity.next(nullptr), Step::kRegister);
  for (const auto pause : {1s, 2s, 4s, 8s, 16s, 32s, 60s, 60s}) {
    identity.unsupported();
    testing::Clock::advance(pause);
    EXPECT_EQ(identity.next(nullptr), Step::kRegister);
    EXPECT_EQ(identity.next(nullptr), Step::kPlain);
  }
  identity.unsupported();
  EXPECT_EQ(identity.next(nullptr), Step::kPlain);
}

TEST_F(RegisteredIdentity, KeepsTheFloorAtTheOldestOpenWrite) {
  const Ticket first = take();
  const Ticket second = take();
  EXPECT_EQ(first.json, json(R"("sequence":1,"floor":1)"));
  identity.finish(second, End::kDecided);
  EXPECT_EQ(take().json, json(R"("sequence":3,"floor":1)"));
  identity.finish(first, End::kRefused);
  EXPECT_EQ(take().json, json(R"("sequence":4,"floor":3)"));
  EXPECT_FALSE(identity.unsettled());
}

TEST_F(RegisteredIdentity, ListsAbandonedWritesUntilALaterOneIsDecided) {
  (void)take();
  const std::vector<Ticket> tickets{take(), take(), take()};
  identity.finish(tickets[2], End::kAbandoned);
  const Ticket after_one = take();
  identity.finish(tickets[0], End::kAbandoned);
  EXPECT_EQ(take().json, json(R"("sequence":6,"floor":1,"abandoned":[2,4])"));

  identity.finish(tickets[1], End::kDecided);  // began before both
  identity.finish(after_one, End::kDecided);
  const Ticket settling = identity.unsettled().value_or(Ticket());
  EXPECT_EQ(settling.json, json(R"("sequence":4,"floor":1,"abandoned":[2])"));
  identity.settled(settling);
  EXPECT_FALSE(identity.unsettled());
  EXPECT_EQ(take().json, json(R"("sequence":7,"floor":1)"));
}

TEST_F(RegisteredIdentity, SettlesAWriteThatTheFloorHasPassed) {
  identity.finish(take(), End::kAbandoned);
  identity.finish(take(), End::kRefused);  // the cluster has not seen this floor
  EXPECT_EQ(identity.unsettled().value_or(Ticket()).json, json(R"("sequence":1,"floor":1)"));
  EXPECT_TRUE(identity.begin_settling());
  EXPECT_FALSE(identity.begin_settling());
  identity.finish(take(), End::kDecided);
  EXPECT_FALSE(identity.continue_settling());
}

TEST_F(RegisteredIdentity, HoldsBackWritesBeyondTheWindow) {
  const Ticket oldest = take();
  for (std::uint64_t i = 1; i < Identity::kWindow; ++i) identity.finish(take(), End::kDecided);
  const std::stop_token changed = identity.changed().next();
  Ticket ticket;
  EXPECT_EQ(identity.next(&ticket), Step::kWait);
  identity.finish(oldest, End::kDecided);
  EXPECT_TRUE(changed.stop_requested());
  EXPECT_EQ(take().json, json(R"("sequence":4097,"floor":4097)"));
}

TEST_F(RegisteredIdentity, IgnoresTheTicketsOfAForgottenId) {
  const Ticket first = take();
  const Ticket second = take();
  identity.forgotten(first);
  ASSERT_EQ(identity.next(nullptr), Step::kRegister);
  identity.registered("TkVX");
  identity.finish(second, End::kAbandoned);
  identity.forgotten(second);
  EXPECT_FALSE(identity.unsettled());
  EXPECT_EQ(take().json, R"({"client":"TkVX","sequence":1,"floor":1})");
}

TEST_F(RegisteredIdentity, StillBarsItsWritesAfterAProxyLackedTheRoutes) {
  identity.finish(take(), End::kAbandoned);
  identity.unsupported();
  EXPECT_FALSE(identity.unsettled());
  testing::Clock::advance(1s);
  ASSERT_EQ(identity.next(nullptr), Step::kRegister);
  identity.registered("TkVX");
  EXPECT_EQ(identity.unsettled().value_or(Ticket()).json, json(R"("sequence":1,"floor":1)"));
}

TEST_F(RegisteredIdentity, SendsNothingWithoutItsIdWhileItDoubtsTheRoutes) {
  identity.finish(take(), End::kAbandoned);
  identity.doubt();
  EXPECT_TRUE(identity.unsettled());
  EXPECT_EQ(identity.next(nullptr), Step::kRegister);
  EXPECT_EQ(identity.next(nullptr), Step::kWait);
  identity.registered("TkVX");
  EXPECT_EQ(take().json, json(R"("sequence":2,"floor":2)"));
}

TEST_F(RegisteredIdentity, RepeatsAWriteWithTheCurrentFloor) {
  const Ticket first = take();
  const Ticket second = take();
  const Request envelope = enclose({.method = method::kPut, .body = R"({"key":"aw=="})"}, second);
  identity.finish(first, End::kDecided);
  EXPECT_EQ(renewed_body(envelope, identity),
            R"({"identity":)" + json(R"("sequence":2,"floor":2)") + R"(,"request_put":{"key":"aw=="}})");
  identity.forgotten(first);
  EXPECT_EQ(renewed_body(envelope, identity), envelope.body);
}

TEST_F(RegisteredIdentity, AcceptsOnlyAResponseThatEchoesTheTicket) {
  const Ticket ticket = take();
  const auto open = [&](const std::string& identity_json) {
    const std::string text = R"({"header":{"revision":"7"},"identity":)" + identity_json + R"(,"response_put":{}})";
    Result<Reply> reply = Reply(decode_response(text, method::kOnceWrite).value());
    return was_applied(reply, ticket);
  };
  EXPECT_TRUE(open(json(R"("sequence":"1")")).or_throw());
  for (const char* other : {"{}", R"({"client":"SUQ=","sequence":"2"})", R"({"client":"TkVX","sequence":"1"})"})
    EXPECT_EQ(open(other).error().outcome, Outcome::kMayHaveHappened) << other;
}

TEST(Identity, RefusesAnIdThatIsNotBase64) {
  EXPECT_EQ(registered_id(Json::object().set("client", "SUQ=")), "SUQ=");
  for (const char* id : {"", "a\"b", "SU\nQ="}) EXPECT_FALSE(registered_id(Json::object().set("client", id))) << id;
}

}  // namespace
}  // namespace conclave::internal::identity_test
