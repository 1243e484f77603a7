// Logins, and what watches, sessions and recipes do when a token or a permission is withdrawn.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <atomic>
#include <chrono>
#include <future>
#include <memory>
#include <string>
#include <thread>

#include "conclave/election.h"
#include "conclave/leader_view.h"
#include "conclave/lease.h"
#include "conclave/maintenance.h"
#include "conclave/mutex.h"
#include "conclave/session.h"
#include "conclave/testing.h"
#include "conclave/watch.h"
#include "support/test_auth.h"
#include "support/test_certificates.h"
#include "support/test_log.h"
#include "support/test_wait.h"

namespace conclave::login_test {
namespace {

using namespace std::chrono_literals;
using testing::AuthServer;
using testing::eventually;
using testing::Folder;
using testing::LogCounter;
using testing::TestServer;

AuthPermission app_keys() { return {AuthAccess::kReadWrite, AuthRange::prefix("app/")}; }

std::string jwt_flag(const Folder& folder, const std::string& ttl) {
  return "--auth-token=jwt,sign-method=ES256,priv-key=" + folder("server.key") + ",ttl=" + ttl;
}

// Counts a client's successful calls of one method, including those made in the background.
std::shared_ptr<std::atomic<int>> count_calls(ClientOptions& options, const std::string& method) {
  auto count = std::make_shared<std::atomic<int>>(0);
  options.on_call = [count, method, next = options.on_call](const CallReport& report) {
    if (report.method == method && !report.error) ++*count;
    if (next) next(report);
  };
  return count;
}

Watch ready_watch(const Client& client, const std::string& key) {
  Watch watch = Watch::open(client, {.key = key}).or_throw();
  watch.wait_ready({.timeout = 20s}).or_throw();
  return watch;
}

std::string next_value(Watch& watch) { return watch.next({.timeout = 20s}).or_throw().events.at(0).kv.value; }

void expect_login_after_enabling_and_restart(const std::string& program) {
  TestServer server(testing::with_fast_hashing({.program = program}));
  const Client client = Client::open(testing::as_user(server.options(), "root")).or_throw();
  (void)client.put("k", "0").or_throw();
  Watch watch = ready_watch(client, "k");
  const Client root = testing::enable_authentication(server.options());
  EXPECT_EQ(server.client().get("k").error().outcome, Outcome::kNeverWorks);
  (void)root.put("k", "1").or_throw();
  EXPECT_EQ(next_value(watch), "1");
  auto session = Session::open(client, {.ttl = 20s}).or_throw();

  server.kill();  // etcd's simple tokens need not survive a restart
  server.start();
  (void)client.put("k", "2", {.lease = session.lease()}).or_throw();
  EXPECT_EQ(next_value(watch), "2");
  EXPECT_TRUE(session.close());
}

TEST(Login, FollowsEnablingAndARestart) { expect_login_after_enabling_and_restart(""); }
TEST(Login, FollowsEnablingAndARestartOfEtcd) { expect_login_after_enabling_and_restart(CONCLAVE_ETCD); }

TEST(Login, ARestrictedUserKeepsItsLockAndWatchWhenItsMemberCrashes) {
  auto cluster =
      testing::Cluster::start({.members = 3, .program = testing::built_server(), .flags = {"--bcrypt-cost=4"}})
          .or_throw();
  testing::add_user(testing::enable_authentication(cluster.options()), "app", {app_keys()});
  const Client client = Client::open(testing::as_user(cluster.options(), "app")).or_throw();
  Watch watch = ready_watch(client, "app/k");
  const auto session = Session::open(client, {.ttl = 30s}).or_throw();
  const Lock lock = Mutex(session, "app/lock").lock().or_throw();

  const std::string in_use = client.status().or_throw().endpoint;
  for (int member = 0; member < cluster.size(); ++member)
    if (cluster.endpoint(member) == in_use) cluster.kill(member);
  (void)client.get("app/k", {.call = {.timeout = 20s}}).or_throw();  // waits for a leader
  (void)lock.commit(Txn().then(op::put("app/k", "1")), {.timeout = 20s}).or_throw();
  EXPECT_EQ(next_value(watch), "1");
  EXPECT_TRUE(keep_lease_alive(client, session.lease(), {.timeout = 20s}));
}

// etcd 3.4 refuses a watch with a withdrawn token as "permission denied", so the token is validated first.
TEST(Login, ValidatesAnOldTokenBeforeAWatchOnEtcd) {
  const AuthServer secured(CONCLAVE_ETCD);
  (void)secured.root.put("k", "1").or_throw();
  std::this_thread::sleep_for(1100ms);  // a newer token is not validated
  secured.admin.change_password("root", "root-password").or_throw();
  EXPECT_TRUE(Watch::open(secured.root, {.key = "k"}).or_throw().wait_ready({.timeout = 20s}));
}

TEST(Login, ReportsAWrongPasswordAndRereadsTheFile) {
  const Folder folder;
  const AuthServer secured;
  folder.write("password", "wrong");
  const Client client =
      Client::open({.endpoints = {secured.server.endpoint()}, .user = "root", .password_file = folder("password")})
          .or_throw();
  auto watch = Watch::open(client, {.key = "k"}).or_throw();
  const auto refused = client.put("k", "1");
  ASSERT_FALSE(refused);
  EXPECT_EQ(refused.error().outcome, Outcome::kNeverWorks);
  EXPECT_EQ(refused.error().message, "etcdserver: authentication failed, invalid user ID or password");
  folder.write("password", "\xEF\xBB\xBFroot-password\r\n");
  EXPECT_TRUE(eventually([&] { return client.put("k", "1").has_value(); }));  // may join the watch's failing login
  EXPECT_TRUE(watch.wait_ready({.timeout = 20s}));
}

TEST(Login, WatchesAndSessionsSurviveAPasswordChange) {
  const Folder folder;
  for (const std::string& tokens : {std::string("--auth-token=simple"), jwt_flag(folder, "5m")}) {
    SCOPED_TRACE(tokens);
    const AuthServer secured(testing::built_server(), {tokens});
    testing::add_user(secured.root, "app", {app_keys()});
    folder.write("password", "app-password");
    const LogCounter failovers(" failed");
    ClientOptions options{.endpoints = {secured.server.endpoint()},
                          .log = failovers.sink(),
                          .user = "app",
                          .password_file = folder("password")};
    const auto logins = count_calls(options, "auth/authenticate");
    const auto keepalives = count_calls(options, "lease/keepalive");
    const Client watcher = Client::open(options).or_throw();
    const Client holder = Client::open(options).or_throw();
    Watch watch = ready_watch(watcher, "app/k");
    const auto session = Session::open(holder, {.ttl = 4s}).or_throw();
    const Client late_watcher = Client::open(options).or_throw();
    (void)late_watcher.get("app/k").or_throw();  // its token is too new to be validated before a watch

    folder.write("password", "new");
    secured.admin.change_password("app", "new").or_throw();
    Watch late_watch = ready_watch(late_watcher, "app/k");
    (void)secured.root.put("app/k", "1").or_throw();
    EXPECT_EQ(next_value(watch), "1");
    EXPECT_EQ(next_value(late_watch), "1");
    EXPECT_TRUE(eventually([&] { return *logins >= 6 && *keepalives > 0; })) << *logins;
    EXPECT_TRUE(session.held());
    EXPECT_EQ(failovers.count(), 0);
  }
}

TEST(Login, CleanupsOutlastALateUpdateOfThePasswordFile) {
  const Folder folder;
  const AuthServer secured(testing::built_server());
  testing::add_user(secured.root, "app", {app_keys(), {AuthAccess::kWrite, AuthRange::single("unreadable")}});
  folder.write("password", "app-password");
  std::atomic<int> refused = 0;
  ClientOptions options{.endpoints = {secured.server.endpoint()}, .user = "app", .password_file = folder("password")};
  options.on_call = [&](const CallReport& report) {
    refused += report.method == "auth/authenticate" && report.error ? 1 : 0;
  };
  const testing::LogCounter blamed("a watch stream failed");
  options.log = blamed.sink();
  const Client client = Client::open(options).or_throw();
  const auto session = Session::open(client, {.ttl = 600s}).or_throw();
  (void)client.put("unreadable", "", {.lease = session.lease()}).or_throw();  // disables the key audit
  {
    const auto other = Session::open(client, {.ttl = 600s}).or_throw();
    (void)client.put("app/leased", "", {.lease = other.lease()}).or_throw();
    const Lock lock = Mutex(session, "app/lock").lock().or_throw();
    const auto leadership = Election(session, "app/election").campaign("me").or_throw();
    secured.admin.change_password("app", "new").or_throw();
  }
  const Watch watch = Watch::open(client, {.key = "app/k"}).or_throw();
  for (const auto until = std::chrono::steady_clock::now() + 2s; std::chrono::steady_clock::now() < until;)
    ASSERT_EQ(client.get("app/k").error().outcome, Outcome::kNeverWorks);
  EXPECT_LT(refused, 25);
  EXPECT_EQ(blamed.count(), 0);
  EXPECT_EQ(testing::keys_below(secured.root, "app/"), 3);
  folder.write("password", "new");
  EXPECT_TRUE(testing::keys_become(secured.root, "app/", 0));
  EXPECT_TRUE(session.held());
}

TEST(Permissions, NoneIsNeededToRuleOutARestore) {
  const AuthServer secured(testing::built_server());
  testing::add_user(secured.root, "app", {app_keys()});
  const Client client = Client::open(secured.options("app")).or_throw();
  const auto session = Session::open(client, {.ttl = 600s}).or_throw();
  (void)client.put("app/k", "1").or_throw();
  internal::Core& core = internal::Access::core(client);
  core.history().heard(Revision{1}, core.history().known(), false);  // a response from a lagging member
  ASSERT_TRUE(eventually([&] { return !core.history().asking(); }));
  EXPECT_THAT(core.metrics_text(), ::testing::HasSubstr("auth/status"));
  EXPECT_THAT(core.metrics_text(), ::testing::Not(::testing::HasSubstr("kv/range")));
}

TEST(Login, RenewsAnExpiredJwt) {
  const Folder folder;
  const AuthServer secured(testing::built_server(), {jwt_flag(folder, "2s")});
  ClientOptions options = secured.options("root");
  const auto logins = count_calls(options, "auth/authenticate");
  const Client watcher = Client::open(secured.options("root")).or_throw();
  Watch old_watch = ready_watch(watcher, "k");
  const auto session = Session::open(Client::open(options).or_throw(), {.ttl = 4s}).or_throw();
  EXPECT_TRUE(eventually([&] { return *logins >= 2; }));  // by a keepalive
  EXPECT_TRUE(session.held());
  Watch new_watch = ready_watch(watcher, "k");
  (void)secured.root.put("k", "1").or_throw();
  EXPECT_EQ(next_value(old_watch), "1");
  EXPECT_EQ(next_value(new_watch), "1");
}

// Its stream keeps working, but the lag checks need a valid token.
TEST(Login, AClientThatOnlyWatchesRenewsAnExpiredJwt) {
  const Folder folder;
  const AuthServer secured(testing::built_server(), {jwt_flag(folder, "2s")});
  ClientOptions options = secured.options("root");
  const auto logins = count_calls(options, "auth/authenticate");
  const Client client = Client::open(options).or_throw();
  internal::Access::core(client).tuning().watch_quiet = 1h;
  const Watch watch = ready_watch(client, "k");
  EXPECT_TRUE(eventually([&] { return *logins >= 2; }, 30s));
}

TEST(Login, RenewsAnExpiredSimpleToken) {
  const AuthServer secured(testing::built_server(), {"--auth-token-ttl=1"});
  ClientOptions options = secured.options("root");
  const auto logins = count_calls(options, "auth/authenticate");
  const Client client = Client::open(options).or_throw();
  (void)client.put("k", "1").or_throw();
  std::this_thread::sleep_for(2100ms);  // each use would extend the token
  EXPECT_EQ(client.put("k", "2", {.prev_kv = true}).or_throw().previous.value_or(KeyValue()).value, "1");
  EXPECT_TRUE(eventually([&] { return *logins >= 2; }));
}

TEST(Login, UsesTheCommonNameOfTheClientCertificate) {
  const Folder folder;
  folder.issue("client", "/CN=machine", "ca");
  const TestServer server(testing::with_fast_hashing(
      {.program = testing::built_server(),
       .scheme = "https",
       .arguments = {"--cert-file=" + folder("server.pem"), "--key-file=" + folder("server.key"),
                     "--trusted-ca-file=" + folder("ca.pem"), "--client-cert-auth"}}));
  const ClientOptions options{.endpoints = {server.endpoint()},
                              .tls = {.ca_file = folder("ca.pem"),
                                      .cert_file = folder("client.pem"),
                                      .key_file = folder("client.key"),
                                      .server_name = "etcd.test"}};
  const AuthAdmin admin(testing::enable_authentication(options));  // a password takes precedence
  admin.add_user_without_password("machine").or_throw();
  admin.add_role("app").or_throw();
  admin.grant_permission("app", app_keys()).or_throw();
  admin.grant_role("machine", "app").or_throw();

  const Client client = Client::open(options).or_throw();
  Watch watch = ready_watch(client, "app/k");
  (void)client.put("app/k", "1").or_throw();
  EXPECT_EQ(next_value(watch), "1");
  EXPECT_EQ(client.put("other", "1").error().code, Code::kPermissionDenied);
  admin.revoke_role("machine", "app").or_throw();
  (void)Client::open(testing::as_user(options, "root")).or_throw().put("app/k", "2").or_throw();
  EXPECT_EQ(watch.next({.timeout = 20s}).error().code, Code::kPermissionDenied);
}

TEST(Permissions, ARefusedWatchEndsWithTheReason) {
  for (const char* program : {"", CONCLAVE_ETCD}) {
    const AuthServer secured(program);
    testing::add_user(secured.root, "app", {app_keys()});
    const Client client = Client::open(secured.options("app")).or_throw();
    const Error error = Watch::open(client, {.key = "other"}).or_throw().next({.timeout = 20s}).error();
    EXPECT_EQ(error.code, Code::kPermissionDenied);
    EXPECT_EQ(error.outcome, Outcome::kNeverWorks);
    EXPECT_EQ(error.message, "etcdserver: permission denied");
  }
}

TEST(Permissions, AHolderWatchesItsKeyAgainWhenTheyReturn) {
  const AuthServer secured(testing::built_server());
  testing::add_user(secured.root, "app", {app_keys()});
  const LogCounter refusals("cannot watch the key");
  ClientOptions options = secured.options("app");
  options.log = refusals.sink();
  const auto session = Session::open(Client::open(options).or_throw(), {.ttl = 60s}).or_throw();
  const Lock lock = Mutex(session, "app/lock").lock().or_throw();
  secured.admin.revoke_permission("app", app_keys().range).or_throw();
  ASSERT_TRUE(eventually([&] { return refusals.count() == 1; }));

  secured.admin.grant_permission("app", app_keys()).or_throw();
  const Maintenance member = Maintenance::open(secured.options("root"), secured.server.endpoint()).or_throw();
  EXPECT_TRUE(eventually([&] {
    return member.fetch("/metrics").or_throw().body.find("\netcd_debugging_mvcc_watcher_total 1\n") !=
           std::string::npos;
  }));
  EXPECT_EQ(refusals.count(), 1);
}

TEST(Permissions, TheirLossIsReportedByWatchesWaitersViewsAndSessions) {
  const AuthServer secured(testing::built_server());
  testing::add_user(secured.root, "app", {app_keys(), {AuthAccess::kRead, AuthRange::single("kept")}});
  const LogCounter view_warnings("app/election/: cannot follow the keys");
  const LogCounter session_losses("within its TTL: etcdserver: permission denied");
  ClientOptions options = secured.options("app");
  options.log = [view = view_warnings.sink(), session = session_losses.sink()](const LogLine& line) {
    view(line);
    session(line);
  };
  const Client client = Client::open(options).or_throw();
  Watch lost = ready_watch(client, "app/k");
  Watch kept = ready_watch(client, "kept");
  const auto view = LeaderView::open(client, {.election = "app/election"}).or_throw();
  view.wait_ready({.timeout = 20s}).or_throw();
  const auto root_session = Session::open(secured.root, {.ttl = 60s}).or_throw();
  const Lock held = Mutex(root_session, "app/lock").lock().or_throw();
  const auto session = Session::open(client, {.ttl = 3s}).or_throw();
  auto waiter = std::async(std::launch::async, [&] { return Mutex(session, "app/lock").lock({.timeout = 20s}); });
  ASSERT_TRUE(testing::keys_become(secured.root, "app/lock/", 2));

  secured.admin.revoke_permission("app", app_keys().range).or_throw();
  (void)secured.root.put("app/k", "hidden").or_throw();
  (void)secured.root.put("kept", "1").or_throw();
  EXPECT_EQ(lost.next({.timeout = 20s}).error().code, Code::kPermissionDenied);
  EXPECT_EQ(next_value(kept), "1");
  EXPECT_EQ(waiter.get().error().code, Code::kPermissionDenied);
  EXPECT_TRUE(eventually([&] { return session_losses.count() == 1; }));
  EXPECT_TRUE(eventually([&] { return view_warnings.count() == 1; }));

  secured.admin.grant_permission("app", app_keys()).or_throw();
  (void)secured.root.put("app/election/1", "leader", {.lease = root_session.lease()}).or_throw();
  EXPECT_TRUE(eventually([&] { return view.leader().has_value(); }, 20s));
  EXPECT_EQ(view_warnings.count(), 1);
}

}  // namespace
}  // namespace conclave::login_test
