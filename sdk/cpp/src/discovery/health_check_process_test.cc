// Health checks that are slow or never return.
#include <gtest/gtest.h>

#include <atomic>
#include <chrono>
#include <future>
#include <optional>
#include <string>
#include <thread>

#include "conclave/registry.h"
#include "conclave/service_record.h"
#include "support/test_log.h"
#include "support/test_server.h"
#include "support/test_wait.h"

namespace conclave::health_check_test {
namespace {

using namespace std::chrono_literals;
using testing::eventually;

class HangingCheck : public ::testing::Test {
 protected:
  // Its check blocks while `hangs_` is set, but at most for 15 s, so that a failing test ends.
  ServiceOptions service(std::string id, std::chrono::milliseconds timeout) {
    const auto check = [this] {
      if (!hangs_) return Health::passing();
      ++running_;
      eventually([this] { return !hangs_; }, 15s);
      --running_;
      return Health::passing();
    };
    return {.service = "orders",
            .id = std::move(id),
            .address = "127.0.0.1",
            .port = 80,
            .health = {.check = check, .every = 10ms, .timeout = timeout}};
  }

  // Returns once the instance is registered and its check hangs.
  Registration add_hanging(std::chrono::milliseconds timeout) {
    Registration registration = registry_->add(service("a", timeout)).or_throw();
    registration.wait_ready({.timeout = 10s}).or_throw();
    hangs_ = true;
    EXPECT_TRUE(eventually([this] { return running_ == 1; }));
    return registration;
  }

  std::optional<Health> stored(const std::string& id) const {
    const auto kv = observer_.get("/services/orders/" + id).or_throw();
    if (!kv) return std::nullopt;
    return decode_service_record(kv->key, kv->value).or_throw().health;
  }

  void expect_timeout_after_removal(const Status& closed) {
    EXPECT_EQ(running_, 1);
    EXPECT_TRUE(eventually([this] { return !stored("a"); }));
    hangs_ = false;
    ASSERT_FALSE(closed);
    EXPECT_EQ(closed.error().code, Code::kDeadlineExceeded);
    EXPECT_NE(closed.error().message.find("health check"), std::string::npos) << closed.error().message;
  }

  void expect_removal_and_then_a_wait(const std::function<void()>& destroy) {
    auto running_afterwards = std::async(std::launch::async, [&] { return destroy(), running_.load(); });
    EXPECT_TRUE(eventually([this] { return !stored("a"); }));
    EXPECT_TRUE(eventually([this] { return waits_.count() == 1; }, 5s));
    EXPECT_EQ(running_afterwards.wait_for(0s), std::future_status::timeout);
    hangs_ = false;
    EXPECT_EQ(running_afterwards.get(), 0);
  }

  std::atomic<bool> hangs_{false};
  std::atomic<int> running_{0};  // checks that hang
  testing::TestServer server_;
  const testing::LogCounter overdue_{"/services/orders/a: the health check has not returned within"};
  const testing::LogCounter waits_{"is waiting for a health check"};
  const Client observer_ = server_.client();
  Client client_ = Client::open({.endpoints = {server_.endpoint()},
                                 .log =
                                     [overdue = overdue_.sink(), waits = waits_.sink()](const LogLine& line) {
                                       overdue(line);
                                       waits(line);
                                     }})
                       .or_throw();
  std::optional<Registry> registry_{std::in_place, client_};
};

TEST_F(HangingCheck, IsCriticalAndLoggedOnceUntilItReturns) {
  const Registration registration = add_hanging(1s);
  const Health overdue = Health::critical("the health check has not returned within 1000 ms");
  EXPECT_TRUE(eventually([&] { return stored("a") == overdue && overdue_.count() > 0; }));
  EXPECT_EQ(running_, 1);
  hangs_ = false;
  EXPECT_TRUE(eventually([&] { return stored("a") == Health::passing(); }));
  EXPECT_EQ(overdue_.count(), 1);
}

TEST_F(HangingCheck, DelaysNoOtherOnceItIsOverdue) {
  const Registration first = add_hanging(100ms);
  const Registration second = registry_->add(service("b", 1h)).or_throw();
  const Registration third = registry_->add(service("c", 1h)).or_throw();
  ServiceOptions options = service("healthy", 1h);
  options.health.check = &Health::passing;
  const Registration healthy = registry_->add(std::move(options)).or_throw();
  EXPECT_TRUE(healthy.wait_ready({.timeout = 10s}));
  EXPECT_TRUE(eventually([this] { return running_ == 3; }, 2s));
  hangs_ = false;
}

// Checks of one registry may share an object that is not thread-safe.
TEST_F(HangingCheck, RunsAloneUntilItIsOverdue) {
  registry_.emplace(client_, RegistryOptions{.ttl = 1h});
  const Registration first = add_hanging(std::chrono::milliseconds::max());
  const Registration second = registry_->add(service("b", 1min)).or_throw();
  internal::move_clock(2min);
  EXPECT_FALSE(second.wait_ready({.timeout = 1s}));
  EXPECT_EQ(running_, 1);
  EXPECT_EQ(stored("a"), Health::passing());
  hangs_ = false;
  EXPECT_TRUE(second.wait_ready({.timeout = 10s}));
  EXPECT_EQ(stored("b"), Health::passing());  // its own timeout had not begun
}

TEST_F(HangingCheck, DoesNotProlongTheCloseOfItsRegistry) {
  const Registration registration = add_hanging(1h);
  expect_timeout_after_removal(registry_->close({.timeout = 2s}));
  EXPECT_TRUE(registry_->close());
  EXPECT_EQ(running_, 0);
}

TEST_F(HangingCheck, DoesNotProlongTheCloseOfItsClient) {
  const Registration registration = add_hanging(1h);
  expect_timeout_after_removal(client_.close({.timeout = 2s}));
}

TEST_F(HangingCheck, IsAwaitedByACloseThatHasTime) {
  const Registration registration = add_hanging(1h);
  const std::jthread release([this] {
    EXPECT_TRUE(eventually([this] { return !stored("a"); }));
    std::this_thread::sleep_for(200ms);
    hangs_ = false;
  });
  EXPECT_TRUE(client_.close({.timeout = 30s}));
  EXPECT_EQ(running_, 0);
}

TEST_F(HangingCheck, IsAwaitedByItsRegistrationAfterTheRemoval) {
  std::optional<Registration> registration = add_hanging(1h);
  expect_removal_and_then_a_wait([&] { registration.reset(); });
}

TEST_F(HangingCheck, IsAwaitedByItsRegistryAfterTheRemoval) {
  const Registration registration = add_hanging(100ms);
  (void)registry_->close({.timeout = 0ms});
  expect_removal_and_then_a_wait([&] { registry_.reset(); });
}

TEST_F(HangingCheck, MayCloseAndDestroyItsOwnRegistry) {
  std::promise<void> added;
  std::promise<bool> closed;
  std::optional<Registration> registration;
  ServiceOptions options = service("a", 1h);
  options.health.check = [&] {
    added.get_future().wait();
    const bool succeeded = client_.close({.timeout = 10s}).has_value();
    registration.reset();
    registry_.reset();
    closed.set_value(succeeded);
    return Health::passing();
  };
  registration = registry_->add(std::move(options)).or_throw();
  added.set_value();
  EXPECT_TRUE(closed.get_future().get());
}

TEST_F(HangingCheck, NeedsAPositiveTimeout) {
  EXPECT_EQ(HealthCheck().timeout, 30s);
  for (const auto timeout : {0ms, -1ms, std::chrono::milliseconds::min()}) {
    const auto added = registry_->add(service("a", timeout));
    ASSERT_FALSE(added);
    EXPECT_EQ(added.error().message, "health.timeout: must be positive");
  }
}

}  // namespace
}  // namespace conclave::health_check_test
