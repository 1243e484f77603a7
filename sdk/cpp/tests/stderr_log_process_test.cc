#include <gtest/gtest.h>
#include <sys/socket.h>
#include <unistd.h>

#include <array>
#include <csignal>
#include <cstdio>
#include <cstdlib>

#include "client/core.h"
#include "client/stderr_log.h"
#include "conclave/conclave.h"
#include "conclave/yaml.h"
#include "runtime/wait_for_stop.h"
#include "support/test_auth.h"
#include "support/test_log.h"
#include "support/test_releases.h"
#include "support/test_wait.h"

namespace conclave::stderr_log_test {
namespace {

using namespace std::chrono_literals;
using internal::StderrLog;

struct Settings {
  int workers = 1;
};

TEST(StderrLog, WritesEachWarningOnceAndLimitsTheRate) {
  StderrLog log;
  const auto now = internal::BootClock::now();
  EXPECT_EQ(log.format({LogLevel::kInfo, "connected"}, now), "");
  EXPECT_EQ(log.format({LogLevel::kError, "a"}, now), "conclave: error: a\n");
  EXPECT_EQ(log.format({LogLevel::kError, "a"}, now), "");
  for (std::size_t i = 1; i < StderrLog::kLinesMax; ++i)
    EXPECT_EQ(log.format({LogLevel::kWarning, std::to_string(i)}, now),
              "conclave: warning: " + std::to_string(i) + "\n");
  EXPECT_TRUE(log.format({LogLevel::kWarning, "x"}, now).starts_with("conclave: warning: omitting further"));
  EXPECT_EQ(log.format({LogLevel::kWarning, "y"}, now), "");
  EXPECT_EQ(log.format({LogLevel::kWarning, "y"}, now + StderrLog::kInterval), "conclave: warning: y\n");
}

// Exits with 0 if the process survives a warning that stderr refuses.
[[noreturn]] void warn_without_a_reader() {
  std::array<int, 2> ends{};
  if (::socketpair(AF_UNIX, SOCK_STREAM, 0, ends.data()) != 0 || ::shutdown(ends[0], SHUT_RD) != 0 ||
      ::dup2(ends[1], STDERR_FILENO) < 0 || std::signal(SIGPIPE, SIG_DFL) == SIG_ERR)
    std::_Exit(2);
  StderrLog().write({LogLevel::kWarning, "lost"});
  std::_Exit(0);
}

TEST(StderrLog, RaisesNoSigpipe) {
  GTEST_FLAG_SET(death_test_style, "threadsafe");
  EXPECT_EXIT(warn_without_a_reader(), ::testing::ExitedWithCode(0), "");
}

// What a client writes to stderr until it has ended.
std::string stderr_of(const ClientOptions& options, const std::function<void(Client&)>& use) {
  ::testing::internal::CaptureStderr();
  {
    Client client = Client::open(options).or_throw();
    use(client);
  }
  return ::testing::internal::GetCapturedStderr();
}

TEST(StderrLog, ControlCharactersAreEscapedForEveryLogger) {
  const testing::TestServer server;
  ClientOptions options = server.options();
  const auto warn = [](Client& client) {
    internal::Access::core(client).log(LogLevel::kWarning, "é\n\x1b\x7f\xff\u009b\u061c\u200f\u2028\u202e\u2069");
  };
  const std::string escaped = R"(é\n\x1b\x7f\xff\xc2\x9b\xd8\x9c\xe2\x80\x8f\xe2\x80\xa8\xe2\x80\xae\xe2\x81\xa9)";
  EXPECT_EQ(stderr_of(options, warn), "conclave: warning: " + escaped + "\n");
  options.log = [](const LogLine& line) { std::fputs(line.text.c_str(), stderr); };
  EXPECT_EQ(stderr_of(options, warn), escaped);
}

ConfigReloader<Settings> open_settings(const Client& client) {
  return ConfigReloader<Settings>::open(
             client, {.prefix = "c/",
                      .bind = yaml_document("app", Fields<Settings>{}.optional("workers", &Settings::workers)),
                      .adoption = AdoptionOptions{}})
      .or_throw();
}

TEST(StderrLog, ReportsAKeyThatNoFieldReadsUnlessItIsTurnedOff) {
  const testing::TestServer server;
  const auto load = [](const Client& client) { (void)open_settings(client); };
  (void)server.client().put("c/app", "wokers: 8").or_throw();
  const std::string written = stderr_of(server.options(), load);
  EXPECT_TRUE(written.starts_with("conclave: warning: ")) << written;
  EXPECT_NE(written.find("has keys that no field reads"), std::string::npos) << written;
  EXPECT_EQ(stderr_of({.endpoints = {server.endpoint()}, .quiet = true}, load), "");
  EXPECT_EQ(stderr_of({.endpoints = {server.endpoint()}, .log = [](const LogLine&) {}}, load), "");
}

template <class Object>
std::shared_ptr<void> kept(Result<Object> opened) {
  return std::make_shared<Object>(std::move(opened).or_throw());
}

// Each opens an object that works in the background.
std::map<std::string, std::function<std::shared_ptr<void>(const Client&)>> background_objects() {
  const auto lead = [](Leadership&, const std::stop_token& stop) { internal::wait_for_stop(stop); };
  const auto decode = [](const KeyValue& kv) -> Result<std::string> { return kv.value; };
  const auto reconcile = [](const std::string&, const auto&) -> Result<Requeue> { return Requeue::done(); };
  return {
      {"candidate",
       [=](const Client& client) { return kept(Candidate::open(client, {.election = "e", .lead = lead})); }},
      {"discovery", [](const Client& client) { return kept(Discovery::open(client, {.service = "s"})); }},
      {"leader view", [](const Client& client) { return kept(LeaderView::open(client, {.election = "e"})); }},
      {"informer",
       [=](const Client& client) {
         return kept(Informer<std::string>::open(client, {.prefix = "i/", .decode = decode, .reconcile = reconcile}));
       }},
      {"registry",
       [](const Client& client) {
         const auto registry = std::make_shared<Registry>(client);
         return std::make_shared<std::array<std::shared_ptr<void>, 2>>(std::array<std::shared_ptr<void>, 2>{
             registry, kept(registry->add({.service = "s", .address = "10.0.0.7", .port = 80}))});
       }},
      {"subscription",
       [](const Client& client) { return kept(subscribe(client, {.key = "k"}, [](const WatchBatch&) {})); }},
  };
}

TEST(StderrLog, EveryBackgroundObjectReportsARefusal) {
  const testing::AuthServer secured;
  testing::add_user(secured.root, "restricted", {});
  for (const auto& [name, open] : background_objects()) {
    for (ClientOptions options :
         {secured.server.options(), secured.options("restricted"), secured.options("unknown")}) {
      const testing::LogCounter refusals("etcdserver: ");
      options.log = refusals.sink();
      const auto object = open(Client::open(options).or_throw());
      EXPECT_TRUE(testing::eventually([&] { return refusals.count() > 0; }, 5s))
          << name << " as '" << options.user << "'";
    }
  }
}

TEST(StderrLog, ACleanShutdownWritesNothing) {
  const testing::AuthServer secured;
  testing::ReleaseWriter(secured.root, "c/").publish({{"app", "workers: 8"}});
  for (const bool closes : {false, true}) {
    for (const bool at_once : {false, true}) {
      const auto run = [&](Client& client) {
        std::vector<std::shared_ptr<void>> objects;
        for (const auto& entry : background_objects()) objects.push_back(entry.second(client));
        if (!at_once) {
          Session session = Session::open(client, {.reopen = true}).or_throw();
          objects.push_back(kept(Mutex(session, "m").lock()));
          objects.push_back(std::make_shared<Session>(std::move(session)));
          objects.push_back(std::make_shared<ConfigReloader<Settings>>(open_settings(client)));
          EXPECT_TRUE(testing::eventually([&] { return !list_services(client).or_throw().empty(); }));
        }
        if (closes) client.close().or_throw();
      };
      EXPECT_EQ(stderr_of(secured.options("root"), run), "") << "closes: " << closes << ", at once: " << at_once;
    }
  }
}

}  // namespace
}  // namespace conclave::stderr_log_test
