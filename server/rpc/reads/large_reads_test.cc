#include "rpc/reads/large_reads.h"

#include <gtest/gtest.h>

#include <chrono>
#include <deque>
#include <thread>

#include "base/thread.h"
#include "member/runtime/options.h"

namespace rpc {
namespace {

using etcdserverpb::RangeResponse;

// A client: parts stay with it until take(), as in a socket that is not read.
class Client final : public http::ReplyTarget {
 public:
  explicit Client(http::Codec codec) : codec_(codec) {}
  http::Codec codec() const override { return codec_; }
  void answer(uint64_t, http::Answer answer) override {
    MutexLock lock(mutex_);
    if (!answer) error_ = answer.error();
    ended_ = true;
  }
  void answer_now(uint64_t, const http::Message&) override { FAIL() << "in parts"; }
  void answer_part(uint64_t, std::shared_ptr<const http::Encoded> part, bool last) override {
    MutexLock lock(mutex_);
    EXPECT_FALSE(ended_);
    if (gone_) return;
    parts_.push_back(std::move(part));
    ended_ = last;
  }
  bool wanted(uint64_t) const override {
    MutexLock lock(mutex_);
    return !gone_;
  }

  // What has come so far. Drops the parts outside of its lock, as a connection does.
  void take() {
    std::deque<std::shared_ptr<const http::Encoded>> parts;
    {
      MutexLock lock(mutex_);
      parts.swap(parts_);
    }
    for (const auto& part : parts) text_ += part->bytes;
  }
  std::string take_all() {
    while (!ended()) {
      take();
      std::this_thread::sleep_for(std::chrono::microseconds(200));
    }
    take();
    return text_;
  }
  void vanish() {
    {
      MutexLock lock(mutex_);
      gone_ = true;
    }
    take();
  }
  bool ended() const {
    MutexLock lock(mutex_);
    return ended_;
  }
  std::string error() const {
    MutexLock lock(mutex_);
    return error_ ? error_->message : "";
  }
  size_t parts() const {
    MutexLock lock(mutex_);
    return parts_.size();
  }

 private:
  const http::Codec codec_;
  mutable Mutex mutex_;
  std::deque<std::shared_ptr<const http::Encoded>> parts_ GUARDED_BY(mutex_);
  bool ended_ GUARDED_BY(mutex_) = false;
  bool gone_ GUARDED_BY(mutex_) = false;
  std::optional<Error> error_ GUARDED_BY(mutex_);
  std::string text_;  // the test's thread
};

// `pieces` pairs of 200,000 bytes.
class Pieces final : public LargeRead {
 public:
  explicit Pieces(int pieces, bool whole = false) : pieces_(pieces), whole_(whole) {}
  Result<bool> next(mvcc::Reader&, http::PartsEncoder& to) override {
    if (fail_at_ && *fail_at_ == done_) {
      fail_at_.reset();
      return ::fail(error_);
    }
    do {
      RangeResponse part;
      part.add_kvs()->set_value(std::string(150'000, static_cast<char>('a' + done_ % 26)));
      to.add(part);
    } while (++done_ < pieces_ && whole_);
    return done_ == pieces_;
  }
  void restart() override { done_ = 0; }
  bool whole() const override { return whole_; }
  Pieces& fails_once_at(int piece, Error error) {
    fail_at_ = piece;
    error_ = std::move(error);
    return *this;
  }

 private:
  const int pieces_;
  const bool whole_;
  int done_ = 0;
  std::optional<int> fail_at_;
  Error error_;
};

class NoReader final : public mvcc::Reader {
 public:
  const mvcc::Published& at() const override { return at_; }
  Status read(const etcdserverpb::RangeRequest&, mvcc::Count, mvcc::ReadBudget&, RangeResponse*) override { return {}; }
  Result<mvcc::KeyValuePtr> get(std::string_view, int64_t) override { return mvcc::KeyValuePtr(); }
  mvcc::KeyValuePtr cached(std::string_view) override { return nullptr; }
  Status history(int64_t, int64_t, const std::function<bool(std::string_view)>&,
                 const std::function<bool(mvcc::EventBatch)>&) override {
    return {};
  }

 private:
  mvcc::Published at_;
};

constexpr size_t kPieceBytes = 200'000 + 20;  // in JSON, at most
constexpr size_t kPartBytesMax = LargeReads::kPartBytes + kPieceBytes;

class LargeReadsTest : public testing::Test {
 protected:
  void SetUp() override { large_.start(); }
  using Clients = std::vector<std::shared_ptr<Client>>;
  static ConnectionId connect() { return std::make_shared<http::Peer>(); }
  std::shared_ptr<Client> submit(std::unique_ptr<LargeRead> read, ConnectionId connection = connect()) {
    auto client = std::make_shared<Client>(codec_);
    large_.submit(std::move(read), http::Reply(client, 1), std::move(connection));
    return client;
  }
  std::shared_ptr<Client> submit(int pieces, bool whole = false) {
    return submit(std::make_unique<Pieces>(pieces, whole));
  }
  // Without `shared`, each has its own connection.
  Clients submit_many(size_t count, int pieces, bool whole = false, const ConnectionId& shared = nullptr) {
    Clients clients(count);
    for (auto& client : clients) client = submit(std::make_unique<Pieces>(pieces, whole), shared ? shared : connect());
    return clients;
  }
  // Waits until only a client can cause further progress.
  LargeReads::Stats settle() {
    return wait_until([](const auto& now) { return !now.busy; });
  }
  void expect_served(int pieces, bool whole = false) { expect_all_complete({submit(pieces, whole)}, pieces); }
  void expect_all_complete(Clients clients, int pieces) {
    const std::string complete = expected(pieces);
    while (!clients.empty()) {
      settle();
      size_t parts = 0;
      for (auto& client : clients) {
        parts += client->parts();
        client->take();
        if (client->ended()) {
          EXPECT_TRUE(std::exchange(client, nullptr)->take_all() == complete);
        }
      }
      ASSERT_GT(parts, 0u) << "clients that read make no progress";
      std::erase(clients, nullptr);
    }
  }
  template <class Condition>
  LargeReads::Stats wait_until(Condition&& holds) {
    for (;;) {
      const LargeReads::Stats now = large_.stats();
      if (holds(now)) return now;
      std::this_thread::sleep_for(std::chrono::microseconds(200));
    }
  }
  void wait_idle() {
    wait_until([](const auto& now) { return now.bytes == 0 && !now.busy && now.waiting == 0; });
  }
  std::string expected(int pieces) const {
    http::PartsEncoder all(codec_);
    Pieces read(pieces);
    NoReader reader;
    while (!*read.next(reader, all)) {
    }
    all.close();
    return all.take();
  }

  http::Codec codec_ = http::Codec::kJson;
  Error damage_{};
  LargeReads large_{{.reader = [] { return std::make_unique<NoReader>(); },
                     .damaged = [this](const Error& error) { damage_ = error; }}};
};

TEST_F(LargeReadsTest, AShortAnswerIsOnePart) {
  const auto client = submit(2);
  while (!client->ended()) std::this_thread::sleep_for(std::chrono::microseconds(200));
  EXPECT_EQ(client->parts(), 1u);
  EXPECT_EQ(client->take_all(), expected(2));
  wait_idle();
}

TEST_F(LargeReadsTest, ALongOneWaitsForItsClient) {
  const auto client = submit(400);
  for (int round = 0; round < 2; ++round) {
    const size_t ahead = settle().bytes;
    EXPECT_GE(ahead, ResponseBudget::kConnectionBytes / 2);
    EXPECT_LE(ahead, ResponseBudget::kConnectionBytes);
    EXPECT_FALSE(client->ended());
    client->take();
  }
  EXPECT_EQ(client->take_all(), expected(400));
  wait_idle();
}

TEST_F(LargeReadsTest, AllTogetherHoldALimitedAmount) {
  auto clients = submit_many(2 * LargeReads::kInterleavedMax, 30);
  EXPECT_LE(settle().bytes, ResponseBudget::kPressureBytes + clients.size() * kPartBytesMax);
  expect_served(2);
  expect_served(30);
  expect_all_complete(std::move(clients), 30);
  wait_idle();
}

TEST_F(LargeReadsTest, AnUnreadConnectionDelaysOnlyItself) {
  codec_ = http::Codec::kGrpc;
  for (const bool whole : {false, true}) {
    auto unread = submit_many(40, 20, whole, connect());
    EXPECT_LE(settle().bytes,
              ResponseBudget::kConnectionBytes + LargeReads::kThreads * kPartBytesMax + 20 * kPieceBytes);
    expect_served(7);
    expect_served(7, /*whole=*/true);
    expect_served(150);  // needs an overdraft
    expect_all_complete(std::move(unread), 20);
    wait_idle();
  }
}

TEST_F(LargeReadsTest, AnExhaustedBudgetDelaysOnlyLongResponses) {
  codec_ = http::Codec::kGrpc;
  const auto unread = submit_many(ResponseBudget::kProcessBytes / 450'000 + 1, 3);
  const size_t held = settle().bytes;
  const auto delayed = submit(7);
  EXPECT_EQ(settle().bytes, held);
  EXPECT_FALSE(delayed->ended());
  expect_served(2);
  for (const auto& client : unread) client->vanish();
  expect_all_complete({delayed}, 7);
  wait_idle();
}

TEST_F(LargeReadsTest, BlockedCallsDoNotFillTheQueueForOthersAndCanBeCancelled) {
  codec_ = http::Codec::kGrpc;
  const auto connection = connect();
  const auto unread = submit_many(1, 250, /*whole=*/true, connection);
  settle();
  const auto blocked = submit_many(LargeReads::kWaitingMax, 1, /*whole=*/true, connection);
  EXPECT_EQ(settle().waiting, LargeReads::kWaitingMax);
  EXPECT_EQ(submit_many(1, 1, /*whole=*/true, connection)[0]->error(), member::kErrorTooManyRequests);
  expect_served(7);
  for (const auto& client : blocked) client->vanish();
  wait_until([](const auto& now) { return now.waiting == 0; });
  unread[0]->vanish();
  wait_idle();
}

TEST_F(LargeReadsTest, ResponsesOverBudgetAreProducedAgainLater) {
  codec_ = http::Codec::kGrpc;
  RangeResponse response;
  response.add_kvs()->set_value(std::string(150'000, 'a'));
  const auto connection = connect();
  Clients clients(400);
  for (auto& client : clients) {
    client = std::make_shared<Client>(codec_);
    large_.send_or_submit(response, std::make_unique<Pieces>(1), http::Reply(client, 1), connection);
  }
  EXPECT_LE(settle().bytes, ResponseBudget::kConnectionBytes + kPieceBytes);
  expect_all_complete(std::move(clients), 1);
  wait_idle();
}

TEST_F(LargeReadsTest, ClientsThatAreGoneReleaseTheirMemory) {
  for (const auto codec : {http::Codec::kJson, http::Codec::kGrpc}) {
    codec_ = codec;
    const auto clients = submit_many(20, 30, /*whole=*/false, connect());
    EXPECT_GT(settle().waiting, 0u);
    for (const auto& client : clients) client->vanish();
    wait_idle();
  }
}

TEST_F(LargeReadsTest, WholeOnesAreBegunWhileThereIsRoom) {
  constexpr int kPieces = 100;
  codec_ = http::Codec::kGrpc;
  auto clients = submit_many(20, kPieces, /*whole=*/true);
  const auto stats = settle();
  EXPECT_LE(stats.bytes, ResponseBudget::kPressureBytes + ResponseBudget::kOverdraftBytes +
                             LargeReads::kThreads * kPieces * kPieceBytes);
  EXPECT_GE(stats.waiting, 4u);
  expect_all_complete(std::move(clients), kPieces);
  wait_idle();
}

TEST_F(LargeReadsTest, BeginsAgainWhenACompactionPasses) {
  auto read = std::make_unique<Pieces>(2);
  read->fails_once_at(1, mvcc::compacted_error());
  EXPECT_EQ(submit(std::move(read))->take_all(), expected(2));
  auto asked = std::make_unique<Pieces>(2);
  asked->fails_once_at(0, mvcc::compacted_error());
  const auto refused = submit(std::move(asked));
  refused->take_all();
  EXPECT_EQ(refused->error(), mvcc::kErrorCompacted) << "what is compacted at the first piece is so for ever";
  auto sent = std::make_unique<Pieces>(400);
  sent->fails_once_at(300, mvcc::compacted_error());
  const auto cut = submit(std::move(sent));
  cut->take_all();
  EXPECT_EQ(cut->error(), mvcc::kErrorCompacted) << "what is sent cannot be taken back";
  wait_idle();
}

TEST_F(LargeReadsTest, DamageIsTold) {
  auto read = std::make_unique<Pieces>(2);
  read->fails_once_at(1, {Code::kDataLoss, "bad page"});
  const auto client = submit(std::move(read));
  client->take_all();
  EXPECT_EQ(client->error(), "bad page");
  wait_idle();
  EXPECT_EQ(damage_.message, "bad page");
}

TEST_F(LargeReadsTest, StopAnswersWhatIsLeft) {
  const auto clients = submit_many(2 * LargeReads::kInterleavedMax, 100);
  settle();
  large_.stop();
  for (const auto& client : clients) EXPECT_EQ(client->error(), member::kErrorStopped);
  for (const auto& client : clients) client->vanish();
  const auto late = submit(1);
  EXPECT_EQ(late->error(), member::kErrorTooManyRequests);
}

}  // namespace
}  // namespace rpc
