// nonblocking::complete_inline: where handlers run, and what they may destroy there.
#include <gtest/gtest.h>

#include <atomic>
#include <memory>
#include <optional>
#include <stdexcept>

#include "conclave/nonblocking.h"
#include "runtime/wait_for_stop.h"
#include "support/test_log.h"
#include "support/test_server.h"
#include "support/test_wait.h"

namespace conclave::inline_completion_test {
namespace {

using namespace std::chrono_literals;
using internal::Access;
using testing::eventually;
using testing::keys_become;

class InlineCompletion : public ::testing::Test {
 protected:
  InlineCompletion() { nonblocking::complete_inline(*client_); }

  bool completed(int count) const {
    return eventually([&] { return completions_ == count; });
  }
  auto succeeds() {
    return [this](const auto& result) {
      EXPECT_TRUE(result);
      ++completions_;
    };
  }
  // Returns a handler that destroys its result, and then `owned`, only after expect_handler_ends_client() has begun.
  auto last_owner(std::optional<Client> owned = std::nullopt) {
    return [this, owned = std::move(owned)](const auto& /*result*/) {
      ++completions_;
      internal::wait_for_stop(released_.get_token());
    };
  }
  void expect_handler_ends_client(std::stop_source stop = {}) {
    const std::weak_ptr<internal::Core> core = Access::handle(*client_)->core();
    client_.reset();
    released_.request_stop();
    stop.request_stop();
    EXPECT_TRUE(eventually([&] { return core.expired(); }));
    EXPECT_EQ(completions_, 1);
  }

  testing::TestServer server_;
  const testing::LogCounter thrown_{"callback threw: from a handler"};
  std::atomic<int> completions_{0};
  std::stop_source released_;
  std::optional<Client> client_ =
      Client::open({.endpoints = {server_.endpoint()}, .callback_threads = 1, .log = thrown_.sink()}).or_throw();
};

TEST_F(InlineCompletion, NeedsNoCallbackThread) {
  const auto queue = Access::core(*client_).callback_queue("blocked");
  queue->post([this] { internal::wait_for_stop(released_.get_token()); });
  nonblocking::put(*client_, "k", "v", {}, succeeds());
  nonblocking::grant_lease(*client_, 60s, {}, succeeds());
  EXPECT_TRUE(completed(2));
  released_.request_stop();
}

TEST_F(InlineCompletion, HandlerDoesNotWaitForThatOfAnotherThread) {
  nonblocking::grant_lease(*client_, 60s, {}, last_owner());
  EXPECT_TRUE(completed(1));
  std::stop_source stopped;
  stopped.request_stop();
  nonblocking::get(*client_, "k", {.call = {.stop = stopped.get_token()}}, [this](const auto&) { ++completions_; });
  EXPECT_EQ(completions_, 2);
  released_.request_stop();
}

TEST_F(InlineCompletion, ExceptionIsLogged) {
  nonblocking::grant_lease(*client_, 60s, {}, [](const Result<Lease>&) { throw std::runtime_error("from a handler"); });
  EXPECT_TRUE(eventually([&] { return thrown_.count() == 1; }));
}

TEST_F(InlineCompletion, LockThatIsTheLastObjectIsReleased) {
  {
    const Session session = Session::open(*client_, {.ttl = 60s}).or_throw();
    nonblocking::lock(Mutex(session, "a"), {}, last_owner());
    EXPECT_TRUE(completed(1));
  }
  expect_handler_ends_client();
  EXPECT_TRUE(keys_become(server_.client(), "a/", 0));
}

TEST_F(InlineCompletion, MultiLockMayBeTheLastObject) {
  {
    const Session session = Session::open(*client_).or_throw();
    nonblocking::lock(MultiMutex(session, {"a", "b"}), {}, last_owner());
    EXPECT_TRUE(completed(1));
  }
  expect_handler_ends_client();
}

TEST_F(InlineCompletion, LeadershipMayBeTheLastObject) {
  {
    const Session session = Session::open(*client_).or_throw();
    nonblocking::try_campaign(Election(session, "e"), "me", {}, last_owner());
    EXPECT_TRUE(completed(1));
  }
  expect_handler_ends_client();
}

TEST_F(InlineCompletion, SessionMayBeTheLastObject) {
  nonblocking::open_session(*client_, {}, last_owner());
  EXPECT_TRUE(completed(1));
  expect_handler_ends_client();
}

TEST_F(InlineCompletion, DestroyingASessionStartsNoCallbackToWaitFor) {
  constexpr int kSessions = 100;
  const SessionOptions options{.on_state = [](SessionState, const std::string& why) { ADD_FAILURE() << why; }};
  for (int i = 0; i < kSessions; ++i) nonblocking::open_session(*client_, options, succeeds());
  EXPECT_TRUE(completed(kSessions));
}

TEST_F(InlineCompletion, ResponseMayEndTheClient) {
  server_.pause();  // a fast response may run the handler inside the call, where it would wait for this thread
  nonblocking::get(*client_, "k", {}, last_owner(client_));
  server_.resume();
  expect_handler_ends_client();
}

TEST_F(InlineCompletion, TimeoutMayEndTheClient) {
  server_.pause();
  nonblocking::get(*client_, "k", {.call = {.timeout = 300ms}}, last_owner(client_));
  expect_handler_ends_client();
}

TEST_F(InlineCompletion, StopRequestMayEndTheClient) {
  server_.pause();
  std::stop_source stop;
  nonblocking::get(*client_, "k", {.call = {.stop = stop.get_token()}}, last_owner(client_));
  expect_handler_ends_client(stop);
}

TEST_F(InlineCompletion, DrainDoesNotCompleteWhileIdleRuns) {
  Registry registry(*client_);
  Registration registration = registry.add({.service = "s", .id = "a", .address = "127.0.0.1", .port = 80}).or_throw();
  registration.wait_ready().or_throw();
  std::stop_source stop;
  auto idle = [this, stop]() mutable {
    stop.request_stop();
    EXPECT_FALSE(eventually([this] { return completions_ > 0; }, 200ms));
    return false;
  };
  nonblocking::drain(registration, {.idle = idle, .call = {.stop = stop.get_token()}},
                     [this](const Status&) { ++completions_; });
  EXPECT_TRUE(completed(1));
  EXPECT_TRUE(stop.stop_requested());
}

}  // namespace
}  // namespace conclave::inline_completion_test
