// A watch without a server: what the streams say is said here.
#include "watch/watch_core.h"

#include <gtest/gtest.h>

#include "conclave/client.h"

namespace conclave::inline v1::internal {
namespace {

Json put_at(int revision, int now) {
  return *Json::parse(R"({"header":{"revision":")" + std::to_string(now) + R"("},"events":[{"kv":{"key":"aw==",)" +
                      R"("mod_revision":")" + std::to_string(revision) + R"("}}]})");
}

TEST(WatchCore, DropsNoEventThatComesAfterAProgressPastIt) {
  const Client client = Client::open({.endpoints = {"http://127.0.0.1:1"}}).or_throw();
  const auto watch =
      std::make_shared<WatchCore>(Access::handle(client)->core(), WatchOptions{.key = "k", .from = Revision{5}});
  (void)watch->create_request(1);
  watch->on_created(1, 9);
  watch->on_progress(1, 9);
  EXPECT_EQ(watch->synced(), Revision{9});
  watch->on_events(1, put_at(7, 9));
  watch->on_events(1, put_at(7, 9));
  const auto batch = watch->try_next();
  ASSERT_TRUE(batch);
  EXPECT_EQ(batch->revision, Revision{7});
  EXPECT_FALSE(watch->try_next()) << "a repeated one is dropped";
  EXPECT_NE(watch->create_request(2).find(R"("start_revision":"8")"), std::string::npos) << "there may be more";
}

}  // namespace
}  // namespace conclave::inline v1::internal
