// A fixture that loses or delays a request, or its response, at a chosen moment.
#pragma once

#include <gtest/gtest.h>

#include <atomic>
#include <chrono>
#include <functional>
#include <future>
#include <string>
#include <vector>

#include "conclave/conclave.h"
#include "conclave/text.h"
#include "support/test_auth.h"
#include "support/test_proxy.h"

namespace conclave::testing {

inline constexpr const char* kPayload = "payload";
// These occur in each transaction that has such an operation.
inline constexpr const char* kPutOperation = "request_put";
inline constexpr const char* kDeleteOperation = "request_delete_range";

class LostResponse : public ::testing::Test {
 protected:
  using Deliver = TestProxy::Deliver;
  static constexpr std::chrono::seconds kCallTimeout{30};
  static constexpr std::chrono::seconds kTtl{60};

  explicit LostResponse(std::string program = {}, std::vector<std::string> arguments = {})
      : secured(std::move(program), std::move(arguments)) {}

  Client through_proxy(const std::string& user, const std::vector<AuthPermission>& permissions) {
    add_user(root, user, permissions);
    return Client::open(as_user({.endpoints = {proxy.endpoint()}, .call_timeout = kCallTimeout}, user)).or_throw();
  }
  static AuthPermission may(AuthAccess access, const std::string& prefix) {
    return {access, AuthRange::prefix(prefix)};
  }

  // These affect the next request that contains `text`. `meanwhile` runs before the client notices.
  void lose_response_to(
      const std::string& text, const std::function<void()>& meanwhile = [] {}) {
    ++expected_;
    proxy.intercept(text, [this, meanwhile](const Deliver& deliver) {
      deliver();
      meanwhile();
      ++intercepted_;
    });
  }
  std::future<Deliver> delay_request_with(
      const std::string& text, const std::function<void()>& meanwhile = [] {}) {
    ++expected_;
    const auto delayed = std::make_shared<std::promise<Deliver>>();
    proxy.intercept(text, [this, delayed, meanwhile](const Deliver& deliver) {
      ++intercepted_;
      delayed->set_value(deliver);
      meanwhile();
    });
    return delayed->get_future();
  }
  // The same for the next request with kPayload.
  void lose_response(const std::function<void()>& meanwhile = [] {}) {
    lose_response_to(base64_encode(kPayload), meanwhile);
  }
  std::future<Deliver> delay_request(const std::function<void()>& meanwhile = [] {}) {
    return delay_request_with(base64_encode(kPayload), meanwhile);
  }
  void TearDown() override { EXPECT_EQ(intercepted_, expected_); }

  static Txn order(const std::string& id) { return Txn().then(op::put("orders/" + id, kPayload)); }
  KeyValue stored(const std::string& id) const { return root.get("orders/" + id).or_throw().value_or(KeyValue{}); }
  std::function<void()> deletion_of(const std::string& key) const {
    return [this, key] { EXPECT_EQ(root.del(key).or_throw().deleted, 1); };
  }

  template <class Held>
  void expect_exactly_once(const Held& held, const std::string& id) {
    lose_response();
    const TxnResult result = held.commit(order(id)).or_throw();
    EXPECT_TRUE(result.succeeded);
    EXPECT_EQ(result.revision, stored(id).mod_revision);
    EXPECT_EQ(stored(id).version, 1) << id;

    auto late = delay_request();
    EXPECT_TRUE(held.commit(order(id)).or_throw().succeeded);
    late.get()();
    EXPECT_EQ(stored(id).version, 2) << id;

    lose_response(deletion_of(held.key()));
    EXPECT_TRUE(held.commit(order(id)).or_throw().succeeded);
    EXPECT_EQ(stored(id).version, 3) << id;
  }

  // The abandoned commit arrives just before the next one. The fallback has barred it by then. With an identity, the
  // next commit is what bars it, provided that the background request is lost.
  void expect_commit_after_abandoned_one(const Lock& lock, bool with_identity) {
    if (with_identity) proxy.swallow("/v3/once/abandon");
    std::stop_source stop;
    auto abandoned = delay_request([stop]() mutable { stop.request_stop(); });
    EXPECT_EQ(lock.commit(order("1"), {.stop = stop.get_token()}).error().outcome, Outcome::kMayHaveHappened);
    (void)delay_request(abandoned.get());
    EXPECT_TRUE(lock.commit(order("2")).or_throw().succeeded);
    EXPECT_EQ(stored("1").version, with_identity ? 1 : 0);
    EXPECT_EQ(stored("2").version, 1);
    EXPECT_LT(stored("1").mod_revision, stored("2").mod_revision);
  }

  AuthServer secured;
  const Client& root = secured.root;
  TestProxy proxy{secured.server.port()};
  Client client = through_proxy("worker", {may(AuthAccess::kReadWrite, "locks/"), may(AuthAccess::kWrite, "orders/")});
  Session session = Session::open(client, {.ttl = kTtl}).or_throw();

 private:
  int expected_ = 0;
  std::atomic<int> intercepted_{0};
};

}  // namespace conclave::testing
