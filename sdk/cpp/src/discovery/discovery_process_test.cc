#include <gtest/gtest.h>

#include <atomic>
#include <chrono>
#include <condition_variable>
#include <filesystem>
#include <fstream>
#include <future>
#include <mutex>
#include <optional>
#include <set>

#include "client/core.h"
#include "codec/codec.h"
#include "conclave/conclave.h"
#include "discovery/record.h"
#include "support/test_files.h"
#include "support/test_server.h"
#include "support/test_wait.h"

namespace conclave::discovery_test {
namespace {

using namespace std::chrono_literals;
using testing::eventually;
using testing::TestServer;

ServiceOptions pay(std::string id) {
  return {.service = "pay", .id = std::move(id), .address = "127.0.0.1", .port = 8080};
}

std::set<std::string> ids(const InstanceList& list) {
  std::set<std::string> result;
  for (const Instance& instance : list.instances) result.insert(instance.id);
  return result;
}

void put_record(const Client& client, const std::string& id, const std::string& more = "") {
  (void)client
      .put("/services/pay/" + id,
           R"({"v":1,"id":")" + id + R"(","service":"pay","address":"127.0.0.1","port":80)" + more + "}")
      .or_throw();
}

TEST(Discovery, SeesInstancesComeChangeAndGo) {
  TestServer server;
  const Client client = server.client();
  auto view = Discovery::open(client, {.service = "pay"}).or_throw();
  view.wait_ready({.timeout = 5s}).or_throw();
  EXPECT_EQ(view.snapshot()->source, ViewSource::kServer);
  EXPECT_EQ(view.pick().error().code, Code::kUnavailable);
  Registry registry{client};
  auto first = registry.add(pay("one")).or_throw();
  auto second = registry.add(pay("two")).or_throw();
  ASSERT_TRUE(eventually([&] { return ids(*view.snapshot()) == std::set<std::string>{"one", "two"}; }));
  std::set<std::string> picked;
  for (int i = 0; i < 4; ++i) picked.insert(view.pick()->instance().id);
  EXPECT_EQ(picked.size(), 2u);
  EXPECT_TRUE(second.drain({.grace = 0ms}));
  EXPECT_TRUE(eventually([&] { return ids(*view.snapshot()) == std::set<std::string>{"one"}; }));
  EXPECT_EQ(view.pick()->instance().host_port(), "127.0.0.1:8080");
}

TEST(Discovery, AnExpiredInstanceDisappears) {
  TestServer server;
  const Client client = server.client();
  auto view = Discovery::open(client, {.service = "pay"}).or_throw();
  auto session = Session::open(client, {.ttl = 1s}).or_throw();
  (void)client
      .put("/services/pay/a", R"({"v":1,"id":"a","service":"pay","address":"h","port":1})", {.lease = session.lease()})
      .or_throw();
  ASSERT_TRUE(eventually([&] { return ids(*view.snapshot()).contains("a"); }));
  session.orphan();
  EXPECT_TRUE(eventually([&] { return ids(*view.snapshot()).empty(); }, 5s));
}

TEST(Discovery, SeesOnlyItsOwnServiceAndSkipsWhatItCannotRead) {
  TestServer server;
  std::mutex mutex;
  std::vector<std::string> lines;
  auto options = server.options();
  options.log = [&](const LogLine& line) {
    std::scoped_lock lock(mutex);
    lines.push_back(line.text);
  };
  const Client client = Client::open(options).or_throw();
  (void)client.put("/services/pay/broken", "{").or_throw();
  (void)client.put("/services/pay/x/y", R"({"v":1,"id":"x","service":"pay","address":"h","port":1})").or_throw();
  (void)client.put("/services/pay-eu/z", R"({"v":1,"id":"z","service":"pay-eu","address":"h","port":1})").or_throw();
  put_record(client, "good");
  auto view = Discovery::open(client, {.service = "pay"}).or_throw();
  view.wait_ready({.timeout = 5s}).or_throw();
  EXPECT_EQ(ids(*view.snapshot()), std::set<std::string>{"good"});
  EXPECT_EQ(view.snapshot()->unreadable, 2u);
  (void)client.put("/services/pay/broken", "{{").or_throw();
  put_record(client, "later");
  ASSERT_TRUE(eventually([&] { return ids(*view.snapshot()).contains("later"); }));
  put_record(client, "broken");
  ASSERT_TRUE(eventually([&] { return ids(*view.snapshot()).contains("broken"); }));
  EXPECT_EQ(view.snapshot()->unreadable, 1u);
  EXPECT_TRUE(eventually([&] {
    std::scoped_lock lock(mutex);
    return std::ranges::count_if(lines, [](const auto& l) { return l.find("skipping an invalid record") != l.npos; }) ==
           2;
  }));
}

TEST(Discovery, HeedsTheOperatorsOverridesFromTheFirstListOn) {
  TestServer server;
  const Client client = server.client();
  for (const char* id : {"a", "b"}) put_record(client, id);
  (void)client.put("/service-overrides/pay/a", R"({"draining":true})").or_throw();
  auto view = Discovery::open(client, {.service = "pay", .balancer = Balancer::kConsistentHash}).or_throw();
  view.wait_ready({.timeout = 5s}).or_throw();
  EXPECT_EQ(view.pick({.hash_key = "x"})->instance().id, "b");
  EXPECT_EQ(view.pick().error().code, Code::kInvalidArgument);
  (void)client.put("/service-overrides/pay/b", R"({"weight":0})").or_throw();
  ASSERT_TRUE(eventually([&] { return !view.pick({.hash_key = "x"}); }));
  (void)client.del("/service-overrides/pay/a").or_throw();
  EXPECT_TRUE(eventually([&] { return view.pick({.hash_key = "x"}).has_value(); }));
}

TEST(Discovery, KeepsTheListWhenMostOfItExpiresAtOnce) {
  TestServer server;
  const Client client = server.client();
  auto view = Discovery::open(client, {.service = "pay", .protection = {.keep_for = 2s}}).or_throw();
  for (const char* id : {"a", "b", "c", "d"}) put_record(client, id);
  ASSERT_TRUE(eventually([&] { return view.snapshot()->instances.size() == 4; }));
  (void)client.del("/services/pay/", {.prefix = true}).or_throw();
  const auto is_protected = [&] {
    const auto now = view.snapshot();
    return now->instances.size() == 4 && std::ranges::all_of(now->instances, &Instance::expiry_protected);
  };
  ASSERT_TRUE(eventually(is_protected));
  EXPECT_TRUE(view.pick());
  EXPECT_TRUE(eventually([&] { return view.snapshot()->instances.empty(); }));
}

TEST(Discovery, FollowsThroughRestartsAndCompaction) {
  TestServer server;
  const Client client = server.client();
  auto view = Discovery::open(client, {.service = "pay", .protection = {.share = 1}}).or_throw();
  view.wait_ready({.timeout = 5s}).or_throw();
  for (int round = 0; round < 3; ++round) {
    const std::string id = "r" + std::to_string(round);
    put_record(client, id);
    ASSERT_TRUE(eventually([&] { return ids(*view.snapshot()).contains(id); }));
    server.kill();
    server.start();
    (void)client.del("/services/pay/" + id).or_throw();
    const auto last = client.put("/services/pay/unrelated", "").or_throw().revision;
    (void)client.compact(last).or_throw();
    put_record(client, "after-" + id);
    ASSERT_TRUE(eventually([&] { return ids(*view.snapshot()).contains("after-" + id); }));
    EXPECT_FALSE(ids(*view.snapshot()).contains(id));
  }
}

TEST(Discovery, TellsOfChangesConflatedAndNeverAfterItsEnd) {
  TestServer server;
  const Client client = server.client();
  std::atomic<bool> over{false};
  std::promise<void> release;
  const auto released = release.get_future().share();
  std::mutex mutex;
  std::vector<std::size_t> seen;
  std::optional<Discovery> view;
  std::atomic<int> calls{0};
  view.emplace(Discovery::open(client, {.service = "pay",
                                        .on_change =
                                            [&](const auto& now) {
                                              EXPECT_FALSE(over);
                                              if (++calls == 1) released.wait();
                                              std::scoped_lock lock(mutex);
                                              seen.push_back(now->instances.size());
                                            }})
                   .or_throw());
  ASSERT_TRUE(eventually([&] { return calls == 1; }));
  for (int i = 0; i < 20; ++i) put_record(client, "i" + std::to_string(i));
  ASSERT_TRUE(eventually([&] { return view->snapshot()->instances.size() == 20; }));
  release.set_value();
  EXPECT_TRUE(eventually([&] {
    std::scoped_lock lock(mutex);
    return !seen.empty() && seen.back() == 20;
  }));
  EXPECT_LE(calls, 3);
  view.reset();
  over = true;
  put_record(client, "late");
}

TEST(Discovery, StartsFromItsCopyOnDiskAndThenFollowsTheServer) {
  const testing::TemporaryDirectory directory;
  TestServer server;
  {
    const Client client = server.client();
    put_record(client, "kept", R"(,"zone":"eu")");
    auto view = Discovery::open(client, {.service = "pay", .cache_file = directory("copy")}).or_throw();
    view.wait_ready({.timeout = 5s}).or_throw();
    ASSERT_TRUE(eventually([&] { return std::filesystem::exists(directory("copy")); }));
  }
  server.kill();
  const Client client = server.client();
  auto view = Discovery::open(client, {.service = "pay", .cache_file = directory("copy")}).or_throw();
  ASSERT_TRUE(view.wait_ready({.timeout = 1s}));
  EXPECT_EQ(view.snapshot()->source, ViewSource::kDisk);
  EXPECT_EQ(view.pick()->instance().zone, "eu");
  server.start();
  EXPECT_TRUE(eventually([&] { return view.snapshot()->source == ViewSource::kServer; }));
  put_record(client, "new");
  EXPECT_TRUE(eventually([&] { return ids(*view.snapshot()) == std::set<std::string>{"kept", "new"}; }));
}

TEST(Discovery, UsesTheCopyByItselfWhenNobodyWaits) {
  const testing::TemporaryDirectory directory;
  TestServer server;
  auto options = server.options();
  options.call_timeout = 300ms;
  {
    const Client client = server.client();
    put_record(client, "kept");
    auto view = Discovery::open(client, {.service = "pay", .cache_file = directory("copy")}).or_throw();
    ASSERT_TRUE(eventually([&] { return std::filesystem::exists(directory("copy")); }));
  }
  server.kill();
  const Client client = Client::open(options).or_throw();
  auto view = Discovery::open(client, {.service = "pay", .cache_file = directory("copy")}).or_throw();
  EXPECT_TRUE(eventually([&] { return view.snapshot()->source == ViewSource::kDisk; }));
}

TEST(Discovery, DoesNotUseADamagedCopyOrThatOfAnotherService) {
  const testing::TemporaryDirectory directory;
  TestServer server;
  {
    const Client client = server.client();
    put_record(client, "kept");
    auto view = Discovery::open(client, {.service = "pay", .cache_file = directory("copy")}).or_throw();
    ASSERT_TRUE(eventually([&] { return std::filesystem::exists(directory("copy")); }));
  }
  server.kill();
  const Client client = server.client();
  auto other = Discovery::open(client, {.service = "pay-eu", .cache_file = directory("copy")}).or_throw();
  EXPECT_FALSE(other.wait_ready({.timeout = 400ms}));
  std::string text = testing::text_of_file(directory("copy"));
  text.replace(text.find("127.0.0.1"), 9, "127.0.0.9");
  std::ofstream(directory("copy")) << text;
  auto view = Discovery::open(client, {.service = "pay", .cache_file = directory("copy")}).or_throw();
  const auto ready = view.wait_ready({.timeout = 400ms});
  ASSERT_FALSE(ready);
  EXPECT_NE(ready.error().message.find("checksum"), std::string::npos) << ready.error().message;
}

TEST(Discovery, FindsRegistrationsOfOtherProgramsAndCachesThem) {
  const testing::TemporaryDirectory directory;
  TestServer server;
  const auto addresses = [](const Discovery& view) {
    view.wait_ready({.timeout = 1s}).or_throw();
    std::string text;
    for (const Instance& instance : view.snapshot()->instances) text += instance.id + "=" + instance.host_port() + " ";
    return text;
  };
  const std::string expected = "node1=192.168.1.100:8080 node2=10.0.0.7:8080 node3=10.0.0.8:8080 ";
  {
    const Client client = server.client();
    const auto session = Session::open(client, {.ttl = 60s}).or_throw();
    (void)client.put("/services/user-api/node1", "192.168.1.100:8080", {.lease = session.lease()}).or_throw();
    (void)client.put("/services/user-api/node2", R"({"Op":0,"Addr":"10.0.0.7:8080","Metadata":null})").or_throw();
    (void)client.put("/services/user-api/node3", R"({"address":"10.0.0.8","port":8080})").or_throw();
    const auto view = Discovery::open(client, {.service = "user-api"}).or_throw();
    view.wait_ready({.timeout = 10s}).or_throw();
    EXPECT_EQ(addresses(view), expected);
    // The cache file also holds the instances that the filter leaves out.
    const auto filtered =
        Discovery::open(client, {.service = "user-api", .cache_file = directory("copy"), .filter = {.version = "9"}})
            .or_throw();
    ASSERT_TRUE(eventually([&] { return std::filesystem::exists(directory("copy")); }));
  }
  server.kill();
  EXPECT_EQ(
      addresses(Discovery::open(server.client(), {.service = "user-api", .cache_file = directory("copy")}).or_throw()),
      expected);
}

TEST(Discovery, PickExplainsWhyThereIsNoInstance) {
  TestServer server;
  const Client client = server.client();
  const auto view = Discovery::open(client, {.service = "pay"}).or_throw();
  const auto fails_with = [&](const std::string& why) {
    return eventually([&] { return view.pick().error().message == "pay: no instance available: " + why; });
  };
  EXPECT_TRUE(fails_with("none is registered"));
  (void)client.put("/services/pay/a", "node1").or_throw();
  const std::string unreadable =
      "1 record cannot be read (/services/pay/a: 'node1' is not a usable host:port: the port is missing)";
  EXPECT_TRUE(fails_with("there is no instance, and " + unreadable));
  put_record(client, "b", R"(,"draining":true)");
  EXPECT_TRUE(fails_with("all 1 instances are critical, draining, excluded or have weight 0; " + unreadable));
}

TEST(Discovery, FiltersByVersionAndMetadata) {
  TestServer server;
  const Client client = server.client();
  put_record(client, "old", R"(,"version":"1.9","metadata":{"canary":"yes"})");
  put_record(client, "stable", R"(,"version":"2.0")");
  put_record(client, "canary", R"(,"version":"2.1","metadata":{"canary":"yes"})");
  const auto view = Discovery::open(client, {.service = "pay", .filter = {.version = "2.*"}}).or_throw();
  view.wait_ready({.timeout = 10s}).or_throw();
  EXPECT_EQ(ids(*view.snapshot()), (std::set<std::string>{"canary", "stable"}));
  const PickOptions canaries{.filter = {.metadata = {{"canary", "yes"}}}};
  for (int i = 0; i < 4; ++i) EXPECT_EQ(view.pick(canaries)->instance().id, "canary");

  put_record(client, "canary", R"(,"version":"3.0","metadata":{"canary":"yes"})");
  ASSERT_TRUE(eventually([&] { return ids(*view.snapshot()) == std::set<std::string>{"stable"}; }));
  EXPECT_EQ(view.pick(canaries).error().message, "pay: no instance available: none of 3 instances matches the filter");
}

TEST(Discovery, ListsServicesAcrossPages) {
  TestServer server;
  ClientOptions options = server.options();
  options.key_prefix = "tenant";
  const Client client = Client::open(options).or_throw();
  EXPECT_TRUE(list_services(client).or_throw().empty());
  for (int batch = 0; batch < 6; ++batch) {
    Txn txn;
    for (int i = 0; i < 100; ++i) txn.then(op::put("/services/pay/" + std::to_string(batch * 100 + i), "h:1"));
    (void)client.commit(txn).or_throw();
  }
  for (const char* key : {"/services/pay-eu/a", "/services/pay0/a", "/services/zoo/a", "/services/readme",
                          "/services/empty/", "/services//a", "/service-overrides/other/a"})
    (void)client.put(key, "h:1").or_throw();
  put_record(server.client(), "outside-the-prefix");
  EXPECT_EQ(list_services(client).or_throw(), (std::vector<std::string>{"pay", "pay-eu", "pay0", "zoo"}));
}

TEST(Discovery, EndsWithItsClientAndRefusesBadArguments) {
  Client client = Client::open({.endpoints = {"http://127.0.0.1:1"}}).or_throw();
  EXPECT_EQ(Discovery::open(client, {.service = "a/b"}).error().code, Code::kInvalidArgument);
  EXPECT_EQ(Discovery::open(client, {.service = "a", .balancer = static_cast<Balancer>(9)}).error().code,
            Code::kInvalidArgument);
  auto view = Discovery::open(client, {.service = "pay"}).or_throw();
  auto waiting = std::async(std::launch::async, [&] { return view.wait_ready(); });
  (void)client.close();
  EXPECT_EQ(waiting.get().error().message, "client is closed");
  EXPECT_EQ(Discovery::open(client, {.service = "pay"}).error().code, Code::kFailedPrecondition);
}

}  // namespace
}  // namespace conclave::discovery_test
