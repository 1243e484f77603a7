// The gate on a member that lags, or whose auth state changes while a call is in flight.
#include "rpc/access/gate.h"

#include <gmock/gmock.h>

#include <filesystem>
#include <fstream>
#include <future>

#include "auth/change.h"
#include "auth/changes_test.h"
#include "base/worker_pool.h"
#include "rpc/access/quarantine.h"
#include "rpc/services/fake_member_test.h"

namespace rpc {
namespace {

using auth::test::AuthChange;

// Sends one response per pull, after `before_send`.
struct EndlessReader final : http::StreamHandler, http::ServerStream, http::Sink {
  std::function<void()> before_send = [] {};
  int received = 0;
  int sent = 0;
  std::optional<Status> outcome;
  std::optional<Error> aborted;
  void on_message(http::MessagePtr) override { ++received; }
  void on_half_close() override {}
  void pull(http::Sink& sink) override {
    before_send();
    if (received > 0) sink.send(etcdserverpb::RangeResponse());
  }
  void wake() override {}
  void finish(Status status) override { outcome = std::move(status); }
  void abort(Error error) override { aborted = std::move(error); }
  http::Codec codec() const override { return http::Codec::kGrpc; }
  bool full() const override { return false; }
  void send(const http::Message&) override { ++sent; }
  void send(const std::shared_ptr<const http::Encoded>&) override { ++sent; }
};

class GateTest : public testing::Test {
 protected:
  void apply_change(const AuthChange& step) {
    member.authority.publish(auth::apply_change(member.authority.state(), step).value());
  }
  void enable() {
    for (const AuthChange& step : auth::test::standard_setup()) apply_change(step);
  }
  void revoke() { apply_change(auth::test::change(AuthChange::REVOKE_ROLE, "app", "app")); }
  void log_in() {
    member.tokens.add(auth::Sessions::digest_of("token"), {"app", member.authority.state()->revision()},
                      real_world().clock.monotonic(), {});
  }
  void catch_up() {
    ASSERT_EQ(member.reads.size(), 1U);
    member.reads.front()({});
    member.reads.clear();
  }
  static http::CallInfo info(const std::string& token) {
    return {.token = token, .peer = std::make_shared<http::Peer>(), .io_thread = 0, .deadline = {}};
  }
  static http::MessagePtr range() {
    auto request = std::make_unique<etcdserverpb::RangeRequest>();
    request->set_key("app/key");
    return request;
  }
  // The handler keeps the call in `started`.
  std::shared_ptr<Caught> start(const std::string& token, const std::string& method = "/etcdserverpb.KV/Range") {
    handler = gate.wrap(method, [this](http::UnaryCall call) { started = std::move(call); });
    auto caught = std::make_shared<Caught>();
    handler({range(), info(token), {caught, 1}});
    return caught;
  }
  std::unique_ptr<http::StreamHandler> start_stream() {
    auto owned = std::make_unique<EndlessReader>();
    reader = owned.get();
    opener = gate.wrap("/etcdserverpb.KV/RangeStream",
                       [&owned](const http::StreamStart&) -> Result<std::unique_ptr<http::StreamHandler>> {
                         return std::move(owned);
                       });
    auto stream = opener({{reader, [](http::ServerStream*) {}}, info("token")});
    (*stream)->on_message(range());
    return std::move(*stream);
  }

  metrics::Registry registry;
  FakeMember member;
  Authenticator authenticator{member, real_world(), {}};
  Gate gate{member, authenticator, nullptr, registry};
  http::UnaryHandler handler;
  http::StreamOpener opener;
  std::optional<http::UnaryCall> started;
  EndlessReader* reader = nullptr;
};

TEST_F(GateTest, AMethodWithoutARuleIsRefused) {
  const auto caught = start("", "/etcdserverpb.KV/Unknown");
  EXPECT_FALSE(started);
  EXPECT_EQ(caught->error.value().code, Code::kPermissionDenied);
}

TEST_F(GateTest, ALaggingMemberCatchesUpBeforeItRefusesAToken) {
  enable();
  EXPECT_FALSE(start("token")->done);
  log_in();
  catch_up();
  ASSERT_TRUE(started);
  EXPECT_EQ(started->info.user, "app");
  started.reset();

  const auto caught = start("unknown");
  catch_up();
  EXPECT_EQ(caught->error.value().code, Code::kUnauthenticated);
}

TEST_F(GateTest, AMemberThatStallsWhileItCatchesUpSaysThatAWriteWasNotApplied) {
  enable();
  const std::string method = "/etcdserverpb.KV/Put";
  handler = gate.wrap(method, [this](http::UnaryCall call) { started = std::move(call); });
  const auto caught = std::make_shared<Caught>();
  handler({std::make_unique<etcdserverpb::PutRequest>(), info("token"), {caught, 1}});
  member.stalled = member::Stall{.state = member::StallState::kRefusing, .message = "member is stalled"};
  catch_up();
  EXPECT_FALSE(started);
  EXPECT_EQ(caught->error.value().message, "etcdserver: not capable");
}

TEST_F(GateTest, AReadIsRefusedIfItsDataMayBeNewerThanARevocation) {
  const auto anonymous = start("");
  enable();
  started.value().reply.send_now(etcdserverpb::RangeResponse());
  EXPECT_EQ(anonymous->error.value().message, "etcdserver: user name is empty");

  log_in();
  const auto unaffected = start("token");
  apply_change(auth::test::change(AuthChange::ADD_USER, "other"));
  started.value().reply.send_now(etcdserverpb::RangeResponse());
  EXPECT_TRUE(unaffected->done && !unaffected->error);

  const auto in_parts = start("token");
  revoke();
  started.value().reply.send_part(std::make_shared<http::Encoded>(), false);
  EXPECT_FALSE(started->reply.wanted());
  started.reset();
  EXPECT_EQ(in_parts->error.value().code, Code::kPermissionDenied);
}

TEST_F(GateTest, AStreamWaitsForItsLoginAndEndsWithItsPermission) {
  enable();
  const auto stream = start_stream();
  EXPECT_FALSE(stream->may_receive());
  EXPECT_EQ(reader->received, 0);
  log_in();
  catch_up();
  stream->pull(*reader);
  EXPECT_EQ(reader->sent, 1);

  reader->before_send = [this] { revoke(); };
  stream->pull(*reader);
  EXPECT_EQ(reader->sent, 1);
  EXPECT_EQ(reader->outcome.value().error().code, Code::kPermissionDenied);
}

TEST_F(GateTest, AStreamEndsWithItsUserButNotWithAnEarlierOneOfThatName) {
  enable();
  const uint64_t added_again = member.authority.state()->revision() + 2;  // which this member has yet to apply
  member.tokens.add(auth::Sessions::digest_of("token"), {"app", added_again}, real_world().clock.monotonic(), {});
  const auto stream = start_stream();
  apply_change(auth::test::change(AuthChange::DELETE_USER, "app"));
  apply_change(auth::test::change(AuthChange::ADD_USER, "app"));
  EXPECT_FALSE(reader->aborted);
  apply_change(auth::test::change(AuthChange::DELETE_USER, "app"));
  EXPECT_EQ(reader->aborted.value().code, Code::kUnauthenticated);
}

TEST_F(GateTest, AQuarantineDiscardsWhatItsStreamsHaveNotSent) {
  const auto stream = std::make_shared<EndlessReader>();
  Quarantine quarantine;
  quarantine.guard(member);
  opener = quarantine.wrap("/etcdserverpb.Watch/Watch",
                           [](const http::StreamStart&) -> Result<std::unique_ptr<http::StreamHandler>> {
                             return std::make_unique<EndlessReader>();
                           });
  ASSERT_TRUE(opener({stream, info("")}));
  quarantine.end_streams();
  EXPECT_EQ(stream->aborted.value().message, member::kErrorDiverged);
}

TEST_F(GateTest, AQuarantineMarksOnlyCallsThatAreSafeToRepeat) {
  struct Row {
    const char* method;
    bool full;
    bool runs;
    bool repeatable;
  };
  Quarantine quarantine;
  quarantine.guard(member);
  member.serves = ::fail(Code::kUnavailable, "member is stalled");
  for (const Row& row : {Row{"KV/Put", false, false, true},
                         {"KV/Put", true, false, true},
                         {"KV/Range", false, false, true},
                         {"KV/Range", true, true, true},
                         {"Maintenance/Status", false, true, true},
                         {"Maintenance/Alarm", false, true, false},
                         {"Maintenance/Defragment", false, false, true},
                         {"Maintenance/Defragment", true, true, false}}) {
    SCOPED_TRACE(std::string(row.method) + (row.full ? ", full disk" : ""));
    member.now.out_of_space = row.full;
    bool ran = false;
    const auto caught = std::make_shared<Caught>();
    quarantine.wrap(std::string("/etcdserverpb.") + row.method,
                    [&ran](const http::UnaryCall&) { ran = true; })({range(), info(""), {caught, 1}});
    EXPECT_EQ(ran, row.runs);
    EXPECT_EQ(caught->repeatable, row.repeatable);
  }
}

TEST_F(GateTest, AQuarantineWithAFullDiskRunsOnlyTransactionsThatRead) {
  Quarantine quarantine;
  quarantine.guard(member);
  member.serves = ::fail(Code::kUnavailable, "member is stalled");
  member.now.out_of_space = true;
  for (const bool writes : {false, true}) {
    auto txn = std::make_unique<etcdserverpb::TxnRequest>();
    txn->add_success()->mutable_request_range()->set_key("key");
    if (writes) txn->add_failure()->mutable_request_put()->set_key("key");
    bool ran = false;
    handler = quarantine.wrap("/etcdserverpb.KV/Txn", [&ran](const http::UnaryCall&) { ran = true; });
    handler({std::move(txn), info(""), {std::make_shared<Caught>(), 1}});
    EXPECT_EQ(ran, !writes);
  }
}

TEST(AuditRecords, EscapeAndLimitUsersText) {
  const AccessPlan plan{.demand = auth::on_keys(auth::Access::kWrite, "\"\n\\\xff\xc3\xa9", Bytes(600, 'z'))};
  EXPECT_EQ(format_audit_record({"a\x1b", "unix", "/m", plan, {}, 7}, std::chrono::milliseconds(86'400'005)),
            R"({"time":"1970-01-02T00:00:00.005Z","user":"a\\x1b","address":"unix","method":"/m",)"
            R"("keys":[{"key":"\"\\x0a\\x5c\\xff)"
            "\xc3\xa9"
            R"(","range_end":")" +
                Bytes(512, 'z') + R"(\\...","access":"write"}],"revision":7,"result":"OK"})");
}

TEST(AuditRecords, ThatDoNotFitTheQueueAreReported) {
  const std::string path = testing::TempDir() + "audit_" + std::to_string(getpid());
  metrics::Registry registry;
  AuditLog(RotatingFile::open(path, 1 << 20, 1).value(), real_world().clock, registry, 1).add({"", "", "", {}, {}});
  std::string line;
  std::getline(std::ifstream(path), line);
  std::filesystem::remove(path);
  EXPECT_THAT(line, testing::EndsWith(R"("records_lost":1})"));
  EXPECT_THAT(registry.text(), testing::HasSubstr("\nconclave_audit_records_lost_total 1\n"));
}

TEST(WorkerPool, RefusesJobsBeyondTheQueueLimit) {
  std::promise<void> running;
  std::promise<void> release;
  WorkerPool workers("test", 1, 1);
  ASSERT_TRUE(workers.submit([&] {
    running.set_value();
    release.get_future().wait();
  }));
  running.get_future().wait();
  EXPECT_TRUE(workers.submit([] {}));
  EXPECT_FALSE(workers.submit([] {}));
  release.set_value();
}

}  // namespace
}  // namespace rpc
