// The admin API, against Conclave and etcd.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <chrono>
#include <optional>
#include <string>

#include "conclave/auth.h"
#include "support/test_auth.h"
#include "support/test_log.h"

namespace conclave::auth_test {
namespace {

using namespace std::chrono_literals;
using namespace std::string_literals;
using testing::AuthServer;
using ::testing::ElementsAre;

class AdminApi : public ::testing::TestWithParam<const char*> {};
INSTANTIATE_TEST_SUITE_P(Servers, AdminApi, ::testing::Values("", CONCLAVE_ETCD),
                         [](const auto& server) { return server.index == 0 ? "default" : "etcd"; });

TEST_P(AdminApi, ManagesUsers) {
  const AuthServer secured(GetParam());
  const AuthAdmin& admin = secured.admin;
  const std::string name = "zoë \"z\"";
  const auto read_as = [&](const std::string& user, const std::string& password) {
    const auto got = Client::open({.endpoints = {secured.server.endpoint()}, .user = user, .password = password})
                         .or_throw()
                         .get("k");
    return got ? std::nullopt : std::optional(got.error().code);
  };
  admin.add_user(name, "pass \\ wörd").or_throw();
  admin.add_user_without_password("machine").or_throw();
  EXPECT_THAT(admin.users().or_throw(), ElementsAre("machine", "root", name));
  const Error twice = admin.add_user(name, "other").error();
  EXPECT_EQ(twice.code, Code::kFailedPrecondition);
  EXPECT_EQ(twice.outcome, Outcome::kNothingHappened);
  EXPECT_EQ(twice.message, "etcdserver: user name already exists");

  EXPECT_EQ(read_as(name, "pass \\ wörd"), Code::kPermissionDenied);
  admin.grant_role(name, "root").or_throw();
  EXPECT_THAT(admin.roles_of(name).or_throw(), ElementsAre("root"));
  admin.change_password(name, "new").or_throw();
  EXPECT_EQ(read_as(name, "pass \\ wörd"), Code::kInvalidArgument);
  EXPECT_EQ(read_as(name, "new"), std::nullopt);
  admin.revoke_role(name, "root").or_throw();
  EXPECT_THAT(admin.roles_of(name).or_throw(), ElementsAre());
  admin.delete_user(name).or_throw();
  EXPECT_EQ(admin.roles_of(name).error().message, "etcdserver: user name not found");

  const Client anonymous = secured.server.client();
  EXPECT_EQ(AuthAdmin(anonymous).disable().error().outcome, Outcome::kNeverWorks);
  admin.disable().or_throw();
  EXPECT_TRUE(anonymous.put("k", "v"));
}

TEST_P(AdminApi, GrantsEachKindOfRange) {
  const AuthServer secured(GetParam());
  ClientOptions prefixed = secured.options("root");
  prefixed.key_prefix = "ignored/";
  const AuthAdmin admin(Client::open(prefixed).or_throw());
  const std::vector<AuthPermission> permissions = {{AuthAccess::kRead, AuthRange::single("a")},
                                                   {AuthAccess::kWrite, {.key = "c", .range_end = "e"}},
                                                   {AuthAccess::kReadWrite, AuthRange::prefix("p\0\xff"s)},
                                                   {AuthAccess::kRead, AuthRange::from("x")}};
  testing::add_user(secured.root, "app", {});
  for (const AuthPermission& permission : permissions) admin.grant_permission("app", permission).or_throw();
  EXPECT_EQ(admin.permissions_of("app").or_throw(), permissions);
  EXPECT_THAT(admin.roles().or_throw(), ElementsAre("app", "root"));

  const Client app = Client::open(secured.options("app")).or_throw();
  const auto access = [&](const std::string& key) {
    return (app.get(key) ? "r"s : "") + (app.put(key, "") ? "w" : "");
  };
  EXPECT_EQ(access("a"), "r");
  EXPECT_EQ(access("ab"), "");
  EXPECT_EQ(access("d"), "w");
  EXPECT_EQ(access("e"), "");
  EXPECT_EQ(access("p\0\xff/k"s), "rw");
  EXPECT_EQ(access("p\1"), "");
  EXPECT_EQ(access("\xff\xff"), "r");
  EXPECT_EQ(AuthAdmin(app).add_role("mine").error().code, Code::kPermissionDenied);

  for (const AuthPermission& permission : permissions) admin.revoke_permission("app", permission.range).or_throw();
  EXPECT_EQ(admin.revoke_permission("app", AuthRange::single("a")).error().code, Code::kFailedPrecondition);
  EXPECT_EQ(access("a"), "");
  admin.grant_permission("app", {AuthAccess::kRead, AuthRange::prefix("")}).or_throw();
  EXPECT_TRUE(app.range({.prefix = true}));
  admin.delete_role("app").or_throw();
  EXPECT_THAT(admin.roles_of("app").or_throw(), ElementsAre());
}

TEST(AuthAdmin, ReportsTheStatus) {
  const AuthServer secured(testing::built_server());  // etcd 3.4 lacks this call
  const AuthStatus before = secured.admin.status().or_throw();
  EXPECT_TRUE(before.enabled);
  secured.admin.add_role("other").or_throw();
  EXPECT_EQ(secured.admin.status().or_throw().revision, before.revision + 1);
  secured.admin.disable().or_throw();
  EXPECT_FALSE(secured.admin.status().or_throw().enabled);
}

TEST(AuthAdmin, RefusesBadArgumentsBeforeSending) {
  const AuthAdmin admin(
      Client::open({.endpoints = {"127.0.0.1:" + std::to_string(testing::reserve_port())}}).or_throw());
  for (const Status& status :
       {admin.add_user("", "secret"), admin.add_user("alice", ""), admin.add_user_without_password(""),
        admin.change_password("alice", ""), admin.grant_role("alice", ""), admin.add_role(""),
        admin.grant_permission("role", {}), admin.grant_permission("", {.range = AuthRange::single("a")}),
        admin.grant_permission("role", {.range = {.key = "b", .range_end = "a"}})}) {
    ASSERT_FALSE(status);
    EXPECT_EQ(status.error().code, Code::kInvalidArgument) << status.error().message;
  }
}

TEST(AuthAdmin, AnUnansweredChangeMayHaveHappenedAndItsPasswordIsNotLogged) {
  testing::TestServer server;
  const testing::LogCounter passwords("secret");
  int attempts = 0;
  const Client client = Client::open({.endpoints = {server.endpoint()},
                                      .log = passwords.sink(),
                                      .on_call = [&](const CallReport& report) { attempts = report.attempts; }})
                            .or_throw();
  (void)AuthAdmin(client).users().or_throw();
  server.pause();
  const Error error = AuthAdmin(client).add_user("alice", "secret", {.timeout = 1s}).error();
  EXPECT_EQ(error.outcome, Outcome::kMayHaveHappened);
  EXPECT_EQ(attempts, 1);
  EXPECT_THAT(to_string(error) + client.metrics(), ::testing::Not(::testing::HasSubstr("secret")));
  EXPECT_EQ(passwords.count(), 0);
}

}  // namespace
}  // namespace conclave::auth_test
