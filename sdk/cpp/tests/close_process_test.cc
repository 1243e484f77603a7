// Work that starts or waits while its client closes.
#include <gtest/gtest.h>

#include <atomic>
#include <chrono>
#include <cstdlib>
#include <functional>
#include <future>
#include <map>
#include <memory>
#include <optional>
#include <random>
#include <stop_token>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "client/calls/pending_call.h"
#include "client/calls/waits.h"
#include "client/core.h"
#include "codec/codec.h"
#include "conclave/async.h"
#include "conclave/candidate.h"
#include "conclave/config.h"
#include "conclave/discovery.h"
#include "conclave/leader_view.h"
#include "conclave/nonblocking.h"
#include "conclave/queue.h"
#include "conclave/registry.h"
#include "runtime/blocking.h"
#include "runtime/wait_for_stop.h"
#include "support/test_server.h"
#include "support/test_wait.h"
#include "watch/scoped_watch.h"

namespace conclave::close_test {
namespace {

using namespace std::chrono_literals;

// A wait that closing the client does not end reports kDeadlineExceeded.
CallOptions wait_long() { return {.timeout = 20s}; }

ServiceOptions orders() { return {.service = "orders", .address = "192.0.2.1", .port = 8080}; }

struct Settings {
  int workers = 0;
};

Result<ConfigReloader<Settings>> open_reloader(const Client& client) {
  Fields<Settings> fields;
  fields.required("workers", &Settings::workers);
  return ConfigReloader<Settings>::open(client, {.prefix = "config/", .bind = fields, .call = wait_long()});
}

template <class Any>
std::optional<Code> code_of(const Any& result) {
  return result ? std::nullopt : std::optional(result.error().code);
}

class ClosingClient : public ::testing::Test {
 protected:
  // A closed client cancels a call before its first step.
  std::string error_of_call_canceled_before_start(internal::TimePoint deadline) const {
    const auto call = internal::Access::core(client_).new_call(
        {.method = internal::method::kRange, .body = R"({"key":"YQ=="})"}, {internal::Purpose::kApplication, deadline});
    call->cancel({.code = Code::kCancelled, .message = "canceled"});
    const Result<internal::Reply> reply = run_blocking(call->perform());
    return reply ? "" : reply.error().message;
  }

  testing::TestServer server_;
  Client client_ = server_.client();
};

TEST_F(ClosingClient, FinishesACallOnceIfItIsCanceledBeforeItStarts) {
  EXPECT_EQ(error_of_call_canceled_before_start(internal::BootClock::now() - 1s), "canceled");
  client_.close().or_throw();
  EXPECT_EQ(error_of_call_canceled_before_start(internal::kNever), "canceled");
}

// The write is abandoned in its own thread, and the process may exit as soon as close() has returned.
TEST_F(ClosingClient, WaitsUntilABlockedThreadHasAbandonedItsWrite) {
  (void)client_.put("key", "registers").or_throw();
  internal::Core& core = internal::Access::core(client_);
  server_.pause();
  const auto strand = std::make_shared<internal::CallerStrand>();
  auto write = send_request(core, put_request(core.keys(), "key", "late", {}), internal::Purpose::kApplication,
                            internal::Limit());
  write.begin(strand);
  auto closed = std::async(std::launch::async, [this] { return client_.close(wait_long()); });
  EXPECT_EQ(closed.wait_for(200ms), std::future_status::timeout);
  while (!write.done()) strand->run_step();
  EXPECT_EQ(code_of(write.await_resume()), Code::kFailedPrecondition);
  server_.resume();
  EXPECT_TRUE(closed.get());
}

// The public functions check that the client is open before they construct their object.
TEST_F(ClosingClient, EndsAnObjectThatIsConstructedAfterTheCheck) {
  client_.close().or_throw();
  const internal::ScopedWatch watch(internal::Access::core(client_), {.key = "key"});
  EXPECT_EQ(code_of(run_blocking(watch->next(internal::Limit(internal::after(20s))))), Code::kFailedPrecondition);
}

TEST_F(ClosingClient, EndsAWatchThatAnAsynchronousCallbackWaitsFor) {
  std::promise<void> opened;
  std::promise<std::optional<Code>> ended;
  nonblocking::put(client_, "other", "value", {}, [&](const Result<PutResult>&) {
    Watch watch = Watch::open(client_, {.key = "key"}).or_throw();
    opened.set_value();
    ended.set_value(code_of(watch.next(wait_long())));
  });
  opened.get_future().wait();
  client_.close(wait_long()).or_throw();
  EXPECT_EQ(ended.get_future().get(), Code::kFailedPrecondition);
}

TEST_F(ClosingClient, EndsACallAndARegistrationThatAnAsynchronousCallbackWaitsFor) {
  std::promise<void> waiting;
  std::promise<std::vector<std::optional<Code>>> ended;
  nonblocking::put(client_, "other", "value", {}, [&](const Result<PutResult>&) {
    server_.pause();
    Registry registry(client_);
    const Registration registration = registry.add(orders()).or_throw();
    auto call = get_async(client_, "key", {.call = wait_long()});
    waiting.set_value();
    ended.set_value({code_of(registration.wait_ready(wait_long())), code_of(call.get())});
  });
  waiting.get_future().wait();
  (void)client_.close({.timeout = 0ms});
  EXPECT_EQ(ended.get_future().get(), std::vector<std::optional<Code>>(2, Code::kFailedPrecondition));
  server_.resume();
}

TEST_F(ClosingClient, EndsTheWaitForAValidConfiguration) {
  std::atomic<bool> rejected{false};
  Fields<Settings> fields;
  fields.required("workers", &Settings::workers);
  const std::jthread closing([&] {
    EXPECT_TRUE(testing::eventually([&] { return rejected.load(); }));
    EXPECT_TRUE(client_.close(wait_long()));
  });
  const auto reloader =
      ConfigReloader<Settings>::open(client_, {.prefix = "config/",
                                               .bind = fields,
                                               .on_rejected = [&rejected](Revision, const Error&) { rejected = true; },
                                               .call = wait_long()});
  ASSERT_FALSE(reloader);
  EXPECT_EQ(reloader.error().message, "client is closed");
}

TEST_F(ClosingClient, EndsARegistryThatOnlyItsOwnCallbackKeeps) {
  auto registry = std::make_shared<Registry>(client_);
  const std::weak_ptr<Registry> kept = registry;
  {
    ServiceOptions options = orders();
    options.health = {.check = [registry] { return Health::passing(); }, .every = 60s};
    const Registration registration = registry->add(std::move(options)).or_throw();
    registration.wait_ready(wait_long()).or_throw();
    server_.pause();  // the registration cannot be removed, so the registry keeps it
  }
  registry = nullptr;
  (void)client_.close({.timeout = 0ms});
  EXPECT_TRUE(testing::eventually([&] { return kept.expired(); }));
  server_.resume();
}

// Lets a handler destroy the only objects of a client, which `open` returns.
void destroy_in_handler(const testing::TestServer& server,
                        const std::function<std::shared_ptr<void>(const Client&)>& open) {
  std::optional<Client> client = server.client();
  const std::weak_ptr<internal::Core> core = internal::Access::handle(*client)->core();
  std::stop_source alone;
  std::stop_source running;
  nonblocking::get(*client, "key", {}, [owned = open(*client), running, alone](const auto&) mutable {
    running.request_stop();
    internal::wait_for_stop(alone.get_token());
  });
  internal::wait_for_stop(running.get_token());
  client.reset();
  // The release starts on the timer thread, so it cannot outrun a client that ends without waiting.
  core.lock()->loop().post([alone]() mutable {
    alone.request_stop();
    std::this_thread::sleep_for(20ms);
  });
  EXPECT_TRUE(testing::eventually([&] { return core.expired(); }));
}

TEST_F(ClosingClient, ReleasesALockThatAHandlerOwnsAsTheLastObject) {
  destroy_in_handler(server_, [](const Client& client) {
    const Session session = Session::open(client, {.ttl = 60s}).or_throw();
    return std::make_shared<std::pair<Session, Lock>>(session, Mutex(session, "lock").lock().or_throw());
  });
  EXPECT_TRUE(testing::keys_become(client_, "lock/", 0));
}

TEST_F(ClosingClient, RemovesARecordThatAHandlerOwnsAsTheLastObject) {
  destroy_in_handler(server_, [](const Client& client) {
    Registry registry(client, {.ttl = 60s});
    Registration registration = registry.add(orders()).or_throw();
    registration.wait_ready(wait_long()).or_throw();
    return std::make_shared<std::pair<Registry, Registration>>(std::move(registry), std::move(registration));
  });
  EXPECT_TRUE(testing::keys_become(client_, "/services/orders/", 0));
}

// Each of these fails only once the client is closed.
std::map<std::string, std::function<std::optional<Code>(const Client&)>> operations() {
  const auto ready = [](const auto& opened) {
    return opened ? code_of(opened->wait_ready(wait_long())) : code_of(opened);
  };
  const auto lead = [](Leadership&, const std::stop_token& stop) { internal::wait_for_stop(stop, internal::kNever); };
  return {
      {"get", [](const Client& client) { return code_of(client.get("key", {.call = wait_long()})); }},
      {"get_async",
       [](const Client& client) { return code_of(get_async(client, "key", {.call = wait_long()}).get()); }},
      {"watch", [ready](const Client& client) { return ready(Watch::open(client, {.key = "key"})); }},
      {"discovery", [ready](const Client& client) { return ready(Discovery::open(client, {.service = "orders"})); }},
      {"leader view", [ready](const Client& client) { return ready(LeaderView::open(client, {.election = "jobs"})); }},
      {"candidate",
       [ready, lead](const Client& client) {
         return ready(Candidate::open(client, {.election = "jobs", .lead = lead}));
       }},
      {"reloader", [](const Client& client) { return code_of(open_reloader(client)); }},
      {"pop", [](const Client& client) { return code_of(Queue(client, "queue").pop(wait_long())); }},
      {"registry",
       [ready](const Client& client) {
         Registry registry(client);
         return ready(registry.add(orders()));
       }},
      {"lock",
       [](const Client& client) {
         const auto session = Session::open(client, {.call = wait_long()});
         if (!session) return code_of(session);
         return code_of(
             lock_async(Mutex(*session, "locks/" + std::to_string(number(session->lease()))), wait_long()).get());
       }},
  };
}

TEST_F(ClosingClient, EndsEveryOperationAtAnyMoment) {
  (void)client_.put("config/workers", "4").or_throw();
  const char* const setting = std::getenv("CONCLAVE_TEST_CLOSES");
  const int rounds = setting == nullptr ? 20 : std::stoi(setting);
  std::mt19937 random(1);
  for (int round = 0; round < rounds && !HasFailure(); ++round) {
    Client client = server_.client();
    std::vector<std::jthread> threads;
    for (const auto& entry : operations()) {
      threads.emplace_back([&client, entry] {
        std::optional<Code> code;
        while (!code) code = entry.second(client);
        EXPECT_NE(code, Code::kDeadlineExceeded) << entry.first;
        EXPECT_EQ(client.state(), ConnectionState::kClosed) << entry.first;
      });
    }
    std::this_thread::sleep_for(std::chrono::microseconds(random() % 10'000));  // chooses the moment
    EXPECT_TRUE(client.close(wait_long()));
  }
}

}  // namespace
}  // namespace conclave::close_test
