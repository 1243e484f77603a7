// Runs the C program c_scenarios, once for each scenario, against a server of its own.
#include <gtest/gtest.h>
#include <spawn.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cstdlib>
#include <fstream>
#include <functional>
#include <string>

#include "client/core.h"
#include "support/test_files.h"
#include "support/test_paths.h"
#include "support/test_releases.h"
#include "support/test_server.h"

namespace conclave {
namespace {

// Returns the program's exit status: 0 if the scenario passed. Its messages go to stderr.
int run_program(std::string name, const testing::TestServer& server, const std::string& directory = ".") {
  std::string program = conclave::testing::build_path("tests/c_scenarios");
  std::string endpoint = server.endpoint();
  char* arguments[] = {program.data(), name.data(), endpoint.data(), nullptr};
  pid_t process = -1;
  posix_spawn_file_actions_t actions;
  ::posix_spawn_file_actions_init(&actions);
  ::posix_spawn_file_actions_addchdir_np(&actions, directory.c_str());
  const int failure = ::posix_spawn(&process, program.c_str(), &actions, nullptr, arguments, environ);
  ::posix_spawn_file_actions_destroy(&actions);
  if (failure != 0) return -1;
  int status = 0;
  if (::waitpid(process, &status, 0) != process) return -1;
  return WIFEXITED(status) ? WEXITSTATUS(status) : 1000 + WTERMSIG(status);
}

// `before` does what C cannot.
int run_scenario(std::string name, const std::function<void(const Client&)>& before = nullptr) {
  const testing::TestServer server;
  if (before) before(server.client());
  return run_program(std::move(name), server);
}

class C : public ::testing::TestWithParam<const char*> {};

TEST_P(C, Scenario) { EXPECT_EQ(run_scenario(GetParam()), 0); }

INSTANTIATE_TEST_SUITE_P(
    , C,
    ::testing::Values("put_and_get", "transactions", "watch_sees_a_change", "errors_are_filled", "null_is_fine",
                      "struct_sizes", "environment", "lock_excludes", "lock_is_lost", "shared_lock_and_semaphore",
                      "barriers", "queues_and_counter", "claims", "max_hold", "register_and_discover",
                      "health_and_refusals", "health_check_timeout", "configuration", "config_emptied",
                      "election_changes_leader", "leadership_is_lost", "filter_update_and_list", "follows_members",
                      "environment_with_callbacks", "default_options", "plain_leases", "session_reopens",
                      "async_mutex_and_contenders", "async_shared_mutex_and_semaphore", "multi_mutex_excludes",
                      "multi_mutex_is_lost", "start_keys_and_watch", "start_locks", "start_election", "start_leases",
                      "start_try_campaign", "start_inline", "start_queues_and_barriers", "start_registration",
                      "start_completes_when_the_client_ends"),
    [](const auto& info) { return std::string(info.param); });

TEST(CScenarios, ConfigurationTakesACanaryAndReports) {
  const auto with_canary = [](const Client& client) {
    testing::ReleaseWriter releases(client, "config/orders/");
    releases.publish({{"workers", "4"}});
    releases.start_canary({{"workers", "8"}}, {.labels = {{"zone", "a"}}});
  };
  EXPECT_EQ(run_scenario("config_adoption", with_canary), 0);
}

TEST(CScenarios, WatchTellsWhatAGapHid) {
  const auto compacted = [](const Client& client) {
    (void)client.put("app/a", "1").or_throw();
    (void)client.put("app/b", "1").or_throw();
    (void)client.compact(client.put("app/a", "2").or_throw().revision).or_throw();
  };
  EXPECT_EQ(run_scenario("watch_after_a_gap", compacted), 0);
}

class CCredentials : public ::testing::Test {
 protected:
  const testing::TemporaryDirectory directory_;
};

TEST_F(CCredentials, MutualTls) {
  const std::string cert = directory_("cert.pem");
  const std::string key = directory_("key.pem");
  const std::string command =
      "openssl req -x509 -days 2 -subj /O=test -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes "
      "-addext subjectAltName=DNS:etcd.test -keyout " +
      key + " -out " + cert;
  ASSERT_EQ(std::system(command.c_str()), 0);
  const testing::TestServer server(
      {.scheme = "https",
       .arguments = {"--cert-file=" + cert, "--key-file=" + key, "--trusted-ca-file=" + cert, "--client-cert-auth"}});
  EXPECT_EQ(run_program("mutual_tls", server, directory_.path()), 0);
}

TEST_F(CCredentials, PasswordLogin) {
  using internal::Json;
  const testing::TestServer server({.program = CONCLAVE_ETCD});
  const Client admin = server.client();
  const auto call = [&](const char* path, const Json& body) {
    (void)internal::Access::core(admin)
        .call(json_request(internal::method::administrative(path), body, internal::Effect::kOnce), {})
        .or_throw();
  };
  call("/v3/auth/user/add", Json::object().set("name", "root").set("password", "secret"));
  call("/v3/auth/role/add", Json::object().set("name", "root"));
  call("/v3/auth/user/grant", Json::object().set("user", "root").set("role", "root"));
  call("/v3/auth/enable", Json::object());
  std::ofstream(directory_("password")) << "secret\n";
  EXPECT_EQ(run_program("password_login", server, directory_.path()), 0);
}

TEST_F(CCredentials, ConfigurationMergesLayersAndDecrypts) {
  const std::string command = "cd " + directory_.path() +
                              " && age-keygen -o orders.key && age-keygen -o other.key"
                              " && echo 'db: {password: hunter2}' | age -e -a -i orders.key -o right.age"
                              " && echo 'db: {password: other}' | age -e -a -i other.key -o wrong.age";
  ASSERT_EQ(std::system(command.c_str()), 0);
  const testing::TestServer server;
  EXPECT_EQ(run_program("config_layers", server, directory_.path()), 0);
}

TEST(CScenarios, ThatAreUnknownFail) { EXPECT_EQ(run_scenario("no_such_scenario"), 2); }

}  // namespace
}  // namespace conclave
