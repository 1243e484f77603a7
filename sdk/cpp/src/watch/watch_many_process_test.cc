// Many watches of one client on few connections, and what changing them over between streams must not do.
#include <gtest/gtest.h>

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <filesystem>
#include <fstream>
#include <iterator>
#include <set>
#include <sstream>
#include <string>
#include <vector>

#include "client/core.h"
#include "conclave/discovery.h"
#include "conclave/watch.h"
#include "support/test_server.h"
#include "support/test_wait.h"
#include "watch/watch_hub.h"

namespace conclave::watch_many_test {
namespace {

using namespace std::chrono_literals;
using internal::Access;
using testing::eventually;
using testing::TestServer;

// Established ones of this process to this port of the machine, as the kernel counts them.
std::size_t connections_to(std::uint16_t port) {
  std::set<std::string> own;
  std::error_code ignored;
  for (const auto& file : std::filesystem::directory_iterator("/proc/self/fd", ignored))
    own.insert(std::filesystem::read_symlink(file.path(), ignored).string());
  std::ifstream table("/proc/self/net/tcp");
  std::string line;
  std::size_t count = 0;
  std::getline(table, line);
  while (std::getline(table, line)) {
    std::istringstream words(line);
    const std::vector<std::string> fields{std::istream_iterator<std::string>(words), {}};
    const std::string& remote = fields.at(2);
    const bool established = fields.at(3) == "01";
    const bool there = std::stoul(remote.substr(remote.find(':') + 1), nullptr, 16) == port;
    // The table can repeat a row when other processes connect while it is read.
    if (established && there) count += own.erase("socket:[" + fields.at(9) + "]");
  }
  return count;
}

TEST(ManyWatches, ShareFewConnectionsAndEachSeesItsEventsOnceWhileTheyChangeOver) {
  constexpr int kWatches = 1000;
  constexpr int kRounds = 6;
  constexpr int kTxnOps = 100;
  TestServer server;
  const Client client = server.client();
  Access::core(client).tuning().watch_gather = 300ms;  // much changing over while events come
  Access::core(client).tuning().watch_quiet = 500ms;
  std::size_t most = 0;
  std::vector<Watch> watches;
  for (int i = 0; i < kWatches; ++i) {
    watches.push_back(Watch::open(client, {.key = "w/" + std::to_string(i)}).or_throw());
    if (i % 100 == 0) most = std::max(most, connections_to(server.port()));
  }
  for (const Watch& watch : watches) watch.wait_ready({.timeout = 60s}).or_throw();
  {
    const Client writer = server.client();
    std::vector<Watch> late;  // each in need of a stream, while the others have theirs
    for (int round = 0; round < kRounds; ++round) {
      for (int first = 0; first < kWatches; first += kTxnOps) {
        Txn txn;
        for (int i = first; i < first + kTxnOps; ++i)
          txn.then(op::put("w/" + std::to_string(i), std::to_string(round)));
        (void)writer.commit(txn, {.timeout = 30s}).or_throw();
        late.push_back(Watch::open(client, {.key = "late"}).or_throw());
        most = std::max(most, connections_to(server.port()));
      }
      if (round % 2 == 0) late.clear();
      if (round != kRounds / 2) continue;
      server.kill();
      server.start();
    }
  }
  for (int i = 0; i < kWatches; ++i) {
    for (int round = 0; round < kRounds; ++round) {
      const auto batch = watches[static_cast<std::size_t>(i)].next({.timeout = 60s}).or_throw();
      ASSERT_FALSE(batch.gap) << batch.gap->reason;
      ASSERT_EQ(batch.events.size(), 1u);
      ASSERT_EQ(batch.events[0].kv.value, std::to_string(round)) << "of watch " << i;
    }
  }
  // Two clients' calls have connections of their own: a few.
  EXPECT_LE(most, 2 * internal::kSmallStreams + kWatches / internal::kWatchesFull + 4);
  EXPECT_TRUE(eventually([&] { return connections_to(server.port()) <= kWatches / internal::kWatchesFull + 1; }, 60s))
      << connections_to(server.port());
  for (Watch& watch : watches) EXPECT_FALSE(watch.next({.timeout = 0ms}));
}

TEST(ManyWatches, ThatWereOpenedOneByOneBecomeOneStreamWhichEndsWithThem) {
  TestServer server;
  const Client client = server.client();
  Access::core(client).tuning().watch_gather = 200ms;
  std::vector<Watch> watches;
  for (int i = 0; i < 5; ++i) {
    watches.push_back(Watch::open(client, {.key = "a"}).or_throw());
    watches.back().wait_ready({.timeout = 20s}).or_throw();
  }
  EXPECT_TRUE(eventually([&] { return connections_to(server.port()) == 1; }, 20s)) << connections_to(server.port());
  const auto put = server.client().put("a", "1").or_throw().revision;
  for (Watch& watch : watches) EXPECT_EQ(watch.next({.timeout = 20s}).or_throw().revision, put);
  watches.clear();
  EXPECT_TRUE(eventually([&] { return connections_to(server.port()) == 0; }, 20s)) << connections_to(server.port());
}

TEST(ManyViews, ReadTheirListsOnFewConnections) {
  constexpr int kViews = 200;
  TestServer server;
  const Client client = server.client();
  server.pause();  // connections are made and stay, as nobody answers
  std::vector<Discovery> views;
  for (int i = 0; i < kViews; ++i)
    views.push_back(Discovery::open(client, {.service = "s" + std::to_string(i)}).or_throw());
  EXPECT_FALSE(
      eventually([&] { return connections_to(server.port()) > 16; }, 1500ms));  // longer than the hedging delay
  server.resume();
  for (const Discovery& view : views) view.wait_ready({.timeout = 60s}).or_throw();
}

}  // namespace
}  // namespace conclave::watch_many_test
