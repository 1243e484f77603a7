// The warning about long waits, and the metrics of wait and hold times.
#include <gtest/gtest.h>
#include <unistd.h>

#include <future>
#include <string>
#include <thread>

#include "conclave/async.h"
#include "conclave/election.h"
#include "conclave/multi_mutex.h"
#include "support/test_log.h"
#include "support/test_server.h"
#include "support/test_timeout.h"
#include "support/test_wait.h"

namespace conclave::lock_diagnostics_test {
namespace {

using namespace std::chrono_literals;
using testing::eventually;
using testing::LogCounter;

class LockDiagnostics : public ::testing::Test {
 protected:
  static constexpr auto kLongWait = 50ms;

  Client open_client() const {
    ClientOptions options = server_.options();
    options.log = [this](const LogLine& line) {
      if (line.level != LogLevel::kWarning) return;
      for (const LogCounter* counter : {&holders_, &own_session_, &permits_, &warnings_}) counter->sink()(line);
    };
    Client client = Client::open(options).or_throw();
    internal::Access::core(client).tuning().long_wait = kLongWait;
    return client;
  }

  // The value of one series, or -1 if it is missing.
  double metric(const std::string& series) const {
    const std::string text = client_.metrics();
    const std::string start = "\nconclave_client_lock_" + series + " ";
    const std::size_t at = text.find(start);
    return at == std::string::npos ? -1 : std::stod(text.substr(at + start.size()));
  }

  const testing::TestServer server_;
  const LogCounter warnings_{"still waiting"};
  const LogCounter holders_{"pid " + std::to_string(::getpid())};
  const LogCounter own_session_{"this very session"};
  const LogCounter permits_{"for a permit of"};
  const Client client_ = open_client();
  const Session session_ = Session::open(client_).or_throw();
  const Session other_ = Session::open(client_).or_throw();
};

TEST_F(LockDiagnostics, LongWaitWarnsOnceAndNamesTheHolder) {
  auto held = Mutex(other_, "a").lock().or_throw();
  auto waiting = lock_async(Mutex(session_, "a"));
  ASSERT_TRUE(eventually([&] { return warnings_.count() > 0; }));
  std::this_thread::sleep_for(4 * kLongWait);
  held.unlock().or_throw();
  EXPECT_TRUE(waiting.get());
  EXPECT_EQ(warnings_.count(), 1);
  EXPECT_EQ(holders_.count(), 1);
  EXPECT_EQ(own_session_.count(), 0);
}

TEST_F(LockDiagnostics, WaitersForOneNameWarnOncePerInterval) {
  const auto held = Mutex(other_, "a").lock().or_throw();
  const auto began = std::chrono::steady_clock::now();
  for (int i = 0; i < 500; ++i) (void)lock_async(Mutex(session_, "a"));
  ASSERT_TRUE(eventually([&] { return warnings_.count() > 0; }));
  std::this_thread::sleep_for(4 * kLongWait);
  const int warned = warnings_.count();
  EXPECT_LE(warned, (std::chrono::steady_clock::now() - began) / kLongWait);
  EXPECT_TRUE(eventually([&] {
    (void)lock_async(Mutex(session_, "a"));
    return warnings_.count() > warned;
  }));
}

TEST_F(LockDiagnostics, WarningSaysThatTheSessionWaitsForItself) {
  const auto held = MultiMutex(session_, {"a", "b"}).lock().or_throw();
  const auto waiting = lock_async(Mutex(session_, "b"));
  ASSERT_TRUE(eventually([&] { return warnings_.count() > 0; }));
  EXPECT_EQ(own_session_.count(), 1);
}

TEST_F(LockDiagnostics, PermitsWarnButCampaignsDoNot) {
  const auto leader = Election(other_, "e").campaign("first").or_throw();
  const auto permit = Semaphore(other_, "s", 1).acquire().or_throw();
  const std::jthread candidate(
      [&](const std::stop_token& stop) { (void)Election(session_, "e").campaign("second", {.stop = stop}); });
  ASSERT_TRUE(testing::keys_become(client_, "e/", 2));
  std::this_thread::sleep_for(2 * kLongWait);
  const auto waiting = acquire_async(Semaphore(session_, "s", 1));
  ASSERT_TRUE(eventually([&] { return warnings_.count() > 0; }));
  EXPECT_EQ(permits_.count(), 1);
  EXPECT_EQ(warnings_.count(), 1);
}

TEST_F(LockDiagnostics, MetricsCountWaitsByResultAndHoldsAtTheirRelease) {
  auto held = MultiMutex(other_, {"a", "b"}).lock().or_throw();
  const Mutex mutex{session_, "a"};
  EXPECT_FALSE(mutex.try_lock().or_throw());
  const auto lock = [&](const CallOptions& call) { return mutex.lock(call); };
  EXPECT_FALSE(testing::expire_when([&] { return warnings_.count() > 0; }, lock, testing::kTimeoutWithinSession));
  std::stop_source stop;
  auto cancelled = lock_async(mutex, {.stop = stop.get_token()});
  stop.request_stop();
  EXPECT_FALSE(cancelled.get());
  for (const std::string result : {"acquired", "busy", "timeout", "failed"}) {
    EXPECT_EQ(metric(R"(wait_seconds_count{kind="mutex",result=")" + result + "\"}"), 1) << result;
  }
  EXPECT_GE(metric(R"(wait_seconds_sum{kind="mutex",result="timeout"})"), 3);
  EXPECT_EQ(metric(R"(hold_seconds_count{kind="mutex"})"), -1);

  held.unlock().or_throw();
  EXPECT_EQ(metric(R"(hold_seconds_count{kind="mutex"})"), 1);
  EXPECT_EQ(metric(R"(hold_seconds_bucket{kind="mutex",le="0.05"})"), 0);
  EXPECT_EQ(metric(R"(hold_seconds_bucket{kind="mutex",le="+Inf"})"), 1);

  (void)SharedMutex(session_, "rw").lock_shared().or_throw();
  (void)SharedMutex(session_, "rw").lock().or_throw();
  (void)Semaphore(session_, "s", 1).acquire().or_throw();
  (void)Election(session_, "e").campaign("me").or_throw();
  for (const std::string kind : {"read", "write", "permit", "leadership"}) {
    EXPECT_EQ(metric("wait_seconds_count{kind=\"" + kind + R"(",result="acquired"})"), 1) << kind;
    EXPECT_TRUE(eventually([&] { return metric("hold_seconds_count{kind=\"" + kind + "\"}") == 1; })) << kind;
  }
}

}  // namespace
}  // namespace conclave::lock_diagnostics_test
