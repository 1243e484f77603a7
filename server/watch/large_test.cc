// Deliveries that are too large to build at once.
#include <gtest/gtest.h>

#include "watch/delivery.h"
#include "watch/fixture_test.h"

namespace watch {
namespace {

class LargeDeliveries : public Fixture {
 protected:
  static std::string key_of(size_t i) { return "k" + std::to_string(10'000 + i); }
  static std::vector<Write> writes(size_t count, const std::optional<std::string>& value) {
    std::vector<Write> all;
    all.reserve(count);
    for (size_t i = 0; i < count; ++i) all.emplace_back(key_of(i), value);
    return all;
  }
};

TEST_F(LargeDeliveries, PreviousValuesAreReadOnePieceAtATime) {
  start({.response_bytes = 1000});
  write(writes(20, std::string(300, 'v')));
  Client client(*hub);
  client.watch("k", "l", [](Request& request) { request.set_prev_kv(true); });
  client.take();
  write(writes(20, std::nullopt));

  const ResponsePtr taken = client.stream->take_small();
  ASSERT_NE(taken->large, nullptr);
  const auto large = taken->large->clone();
  etcdserverpb::WatchResponse whole;
  while (!large->done()) {
    etcdserverpb::WatchResponse piece;
    const bool complete = large->next(&piece);
    EXPECT_EQ(complete, large->done());
    EXPECT_LT(piece.ByteSizeLong(), 1000U);
    EXPECT_EQ(piece.has_header(), whole.events().empty());
    whole.MergeFrom(piece);
  }
  ASSERT_EQ(whole.events_size(), 20);
  EXPECT_FALSE(whole.fragment());
  EXPECT_EQ(whole.header().revision(), 3);
  EXPECT_EQ(whole.events(19).prev_kv().value().size(), 300U);
}

TEST_F(LargeDeliveries, APieceThatIsBuiltAgainKeepsItsTerm) {
  start({.response_bytes = 1000});
  const auto term = std::make_shared<uint64_t>(9);
  hub->set_header([term](etcdserverpb::ResponseHeader* header) { header->set_raft_term(*term); });
  Client client(*hub);
  client.watch("k", "l");
  client.take();
  write(writes(20, std::string(300, 'v')));

  const ResponsePtr taken = client.stream->take_small();
  ASSERT_NE(taken->large, nullptr);
  *term = 10;
  etcdserverpb::WatchResponse piece;
  taken->large->clone()->next(&piece);
  EXPECT_EQ(piece.header().raft_term(), 9U);
}

TEST_F(LargeDeliveries, RangesShareALargeRevision) {
  constexpr size_t kKeys = 3 * Delivery::kCopiedPerRevisionMax;
  Client client(*hub);
  client.watch("k", "l");
  Client later(*hub);
  later.watch_from(3, "k", "l");
  client.take();
  later.take();
  std::vector<Write> mixed;
  for (const Write& one : writes(kKeys, "v")) {
    mixed.push_back(one);
    if (mixed.size() % 100 == 0) mixed.emplace_back("other" + one.first, "v");
  }
  const std::vector<mvcc::EventBatch> batches = {mvcc.write({{"ka", "1"}}), mvcc.write(mixed),
                                                 mvcc.write({{"kb", "1"}})};
  const mvcc::KeyValuePtr last = batches[1].events.back().kv;
  const auto references = last.use_count();
  hub->publish(batches, 4);
  EXPECT_EQ(last.use_count(), references + 1) << "the hub's copy of the batch";

  for (Client* reader : {&client, &later}) {
    std::vector<std::string> keys;
    while (const auto response = reader->stream->take()) {
      for (const auto& event : response->message.events()) keys.push_back(event.kv().key());
    }
    std::vector<std::string> expected;
    if (reader == &client) expected.emplace_back("ka");
    for (size_t i = 0; i < kKeys; ++i) expected.push_back(key_of(i));
    expected.emplace_back("kb");
    EXPECT_EQ(keys, expected);
  }
}

}  // namespace
}  // namespace watch
