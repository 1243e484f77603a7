#include "once/client.h"

#include <gtest/gtest.h>

#include <map>

#include "base/memory_disk.h"
#include "once/entries_test.h"

namespace once {
namespace {

// "2=b 3=" has a response for the number 2, and bars 3.
std::string results_of(const Client& client) {
  std::string text;
  for (const auto& result : client.stored().results()) {
    text += (text.empty() ? "" : " ") + std::to_string(result.sequence()) + "=" + result.response();
  }
  return text;
}

TEST(Client, TheFloorDeletesLowerResultsAndNeverFalls) {
  Client client({});
  for (const uint64_t sequence : {3U, 1U, 2U}) client.record(sequence, 0, "r");
  client.advance(test::identity("c", 4, 2), 10);
  client.advance(test::identity("c", 1, 1), 11);
  EXPECT_EQ(results_of(client), "2=r 3=r");
  EXPECT_EQ(client.stored().floor(), 2U);
  EXPECT_EQ(client.stored().used_index(), 11U);
  EXPECT_EQ(client.bytes(), 1024 + 2 * (64 + 1));
}

TEST(Client, AbandonedNumbersAreBarredUnlessUsedOrBelowTheFloor) {
  Client client({});
  client.advance(test::identity("c", 4, 2), 10);
  client.record(4, 0, "r");
  client.advance(test::identity("c", 6, 1, {1, 2, 4, 5}), 11);
  client.advance(test::identity("c", 6, 1, {2, 3}), 12);
  EXPECT_EQ(results_of(client), "2= 3= 4=r 5=");
}

TEST(Client, MatchesAMapForNumbersInAnyOrder) {
  SeededRandom random(1);
  Client client({});
  std::map<uint64_t, std::string> model;
  uint64_t floor = 1;
  for (uint64_t index = 1; index <= 3000; ++index) {
    auto identity = test::identity("c", 0, floor + random.below(2) * random.below(3));
    if (floor > 5 && random.below(4) == 0) identity.set_floor(floor - 5);  // a late request
    for (uint64_t number = identity.floor(); number < floor + 30; ++number) {
      if (random.below(60) == 0) identity.add_abandoned(number);
    }
    client.advance(identity, index);
    floor = std::max(floor, identity.floor());
    for (const uint64_t number : identity.abandoned()) model.try_emplace(number);
    model.erase(model.begin(), model.lower_bound(floor));
    const uint64_t sequence = floor + random.below(30);
    const std::string response(random.below(20), 'r');
    if (model.try_emplace(sequence, response).second) client.record(sequence, 0, response);

    int64_t bytes = kClientBaseBytes;
    for (uint64_t number = floor - 1; number < floor + 31; ++number) {
      const auto* result = client.result(number);
      ASSERT_EQ(result != nullptr, model.contains(number)) << number << " in " << results_of(client);
      if (result == nullptr) continue;
      ASSERT_EQ(result->response(), model[number]);
      bytes += kResultBaseBytes + std::ssize(result->response());
    }
    ASSERT_EQ(client.bytes(), bytes);
    ASSERT_EQ(Client(client.stored()).bytes(), bytes);
  }
}

}  // namespace
}  // namespace once
