// Calls with a stream of answers: RangeStream, keepalives, health, reflection.
#include <gmock/gmock.h>
#include <google/protobuf/descriptor.pb.h>

#include <thread>

#include "api/health.pb.h"
#include "api/reflection.pb.h"
#include "api/services.pb.h"
#include "base/thread.h"
#include "clients/monitor.h"
#include "rpc/services/fake_member_test.h"

namespace rpc {
namespace {

using etcdserverpb::RangeRequest;
using etcdserverpb::RangeResponse;
using etcdserverpb::RangeStreamResponse;

class Stream final : public http::ServerStream {
 public:
  void wake() override { woken.store(true); }
  void finish(Status status) override {
    MutexLock lock(mutex_);
    if (!outcome_) outcome_ = std::move(status);
  }
  void abort(Error error) override { finish(::fail(std::move(error))); }
  http::Codec codec() const override { return http::Codec::kGrpc; }
  std::optional<Status> outcome() const {
    MutexLock lock(mutex_);
    return outcome_;
  }
  std::atomic<bool> woken{false};

 private:
  mutable Mutex mutex_;
  std::optional<Status> outcome_ GUARDED_BY(mutex_);
};

template <class Response>
struct Received final : http::Sink {
  std::vector<Response> messages;
  bool full() const override { return false; }
  void send(const http::Message& response) override { messages.push_back(static_cast<const Response&>(response)); }
  void send(const std::shared_ptr<const http::Encoded>& response) override {
    constexpr size_t kPrefixBytes = 5;
    ASSERT_GT(response->bytes.size(), kPrefixBytes);
    EXPECT_TRUE(messages.emplace_back().ParseFromString(response->bytes.substr(kPrefixBytes)));
  }
};

class Streams : public Services {
 protected:
  Streams() {
    large.start();
    context.large = &large;
    add_range_stream(router, context);
    add_clients(router, context, monitor);
    add_grpc_health(router);
    add_reflection(router);
  }
  ~Streams() override { large.stop(); }

  clients::Ledger ledger{1};
  clients::Monitor monitor{ledger, real_world().clock, 1, [] { return 0; }};

  // Until the stream ends, or has said `count` messages.
  template <class Response, class Request>
  std::vector<Response> read(const std::string& method, const Request& request, size_t count = 0) {
    stream = std::make_shared<Stream>();
    auto handler = std::move(*router.find_name(method)->stream->open({.stream = stream, .info = {}}));
    handler->on_message(std::make_unique<Request>(request));
    handler->on_half_close();
    Received<Response> received;
    handler->pull(received);
    while (!stream->outcome() && (count == 0 || received.messages.size() < count)) {
      if (stream->woken.exchange(false)) handler->pull(received);
      std::this_thread::yield();
    }
    return received.messages;
  }

  LargeReads large{{.reader = [this] { return member.reader(); }, .damaged = [](const Error&) {}}};
  std::shared_ptr<Stream> stream;
};

TEST_F(Streams, ARangeComesInPiecesThatMakeUpTheAnswerOfRange) {
  member.whole_quorum = true;
  member.data.write([](mvcc::Writer& writer) {
    for (int i = 0; i < 900; ++i) (void)writer.put("k" + std::to_string(1000 + i), std::string(2000, 'v'), 0, false);
  });
  RangeRequest request;
  request.set_key("k");
  request.set_range_end("l");
  for (const int64_t limit : {0, 700, 1}) {
    request.set_limit(limit);
    RangeResponse expected;
    ASSERT_TRUE(member.reader()->range(request, &expected));
    const auto pieces = read<RangeStreamResponse>("/etcdserverpb.KV/RangeStream", request);
    ASSERT_TRUE(stream->outcome()->has_value()) << stream->outcome()->error().message;
    EXPECT_EQ(pieces.size() > 2, limit != 1);
    RangeStreamResponse merged;
    for (const auto& piece : pieces) {
      const bool last = &piece == &pieces.back();
      EXPECT_EQ(piece.range_response().has_header(), last);
      EXPECT_EQ(piece.range_response().count() != 0, last);
      merged.MergeFrom(piece);
    }
    EXPECT_EQ(merged.range_response().header().revision(), member.reader()->at().revision);
    EXPECT_EQ(merged.range_response().header().cluster_id(), 5u);
    merged.mutable_range_response()->clear_header();
    expected.clear_header();
    EXPECT_EQ(merged.range_response().SerializeAsString(), expected.SerializeAsString());
  }
  request.set_sort_order(RangeRequest::DESCEND);
  EXPECT_TRUE(read<RangeStreamResponse>("/etcdserverpb.KV/RangeStream", request).empty());
  EXPECT_EQ(stream->outcome()->error(),
            (Error{Code::kUnimplemented, "RangeStream does not support custom sort orders"}));
  request.clear_sort_order();
  request.set_revision(77);
  (void)read<RangeStreamResponse>("/etcdserverpb.KV/RangeStream", request);
  EXPECT_EQ(stream->outcome()->error(), (Error{Code::kOutOfRange, mvcc::kErrorFutureRevision}));
}

TEST_F(Streams, ACancelledRangeReleasesItsUnsentPage) {
  member.whole_quorum = true;
  stream = std::make_shared<Stream>();
  auto handler =
      std::move(*router.find_name("/etcdserverpb.KV/RangeStream")->stream->open({.stream = stream, .info = {}}));
  auto request = std::make_unique<RangeRequest>();
  request->set_key("k");
  handler->on_message(std::move(request));
  while (!stream->woken.load()) std::this_thread::yield();
  large.stop();
  EXPECT_GT(large.stats().bytes, 0u);
  handler.reset();
  EXPECT_EQ(large.stats().bytes, 0u);
}

// As in etcd, where an order that is not named does not keep a range from being sorted.
TEST_F(Streams, ARangeIsSortedByATargetWithoutAnOrder) {
  member.whole_quorum = true;
  member.data.write([](mvcc::Writer& writer) {
    (void)writer.put("a", "3", 0, false);
    (void)writer.put("b", "1", 0, false);
    (void)writer.put("c", "2", 0, false);
  });
  RangeRequest request;
  request.set_key("a");
  request.set_range_end("z");
  request.set_sort_target(RangeRequest::VALUE);
  RangeStreamResponse merged;
  for (const auto& piece : read<RangeStreamResponse>("/etcdserverpb.KV/RangeStream", request)) merged.MergeFrom(piece);
  std::string keys;
  for (const auto& kv : merged.range_response().kvs()) keys += kv.key();
  EXPECT_EQ(keys, "bca");
}

TEST_F(Streams, KeepalivesAreAnsweredInTheirOrder) {
  member.whole_quorum = true;
  ASSERT_TRUE(member.lease_table.grant(1, 10));
  ASSERT_TRUE(member.lease_table.grant(2, 20));
  stream = std::make_shared<Stream>();
  auto handler =
      std::move(*router.find_name("/etcdserverpb.Lease/LeaseKeepAlive")->stream->open({.stream = stream, .info = {}}));
  Received<etcdserverpb::LeaseKeepAliveResponse> received;
  const auto send = [&](int64_t lease) {
    auto request = std::make_unique<etcdserverpb::LeaseKeepAliveRequest>();
    request->set_id(lease);
    handler->on_message(std::move(request));
    handler->pull(received);
  };
  send(1);
  EXPECT_EQ(received.messages.size(), 1u);
  EXPECT_FALSE(stream->woken) << "it was answered at once";
  send(3);
  send(2);
  handler->on_half_close();
  ASSERT_EQ(member.kept_alive.size(), 2u);
  member.kept_alive[1].second(20);
  handler->pull(received);
  EXPECT_EQ(received.messages.size(), 1u) << "one before it is not decided";
  EXPECT_FALSE(stream->outcome());
  member.kept_alive[0].second(0);
  EXPECT_TRUE(stream->woken);
  handler->pull(received);
  std::vector<std::pair<int64_t, int64_t>> answers;
  for (const auto& response : received.messages) answers.emplace_back(response.id(), response.ttl());
  EXPECT_EQ(answers, (std::vector<std::pair<int64_t, int64_t>>{{1, 10}, {3, 0}, {2, 20}}));
  EXPECT_EQ(received.messages[0].header().cluster_id(), 5u);
  EXPECT_TRUE(stream->outcome().value_or(::fail(Code::kUnknown, "it goes on")));
}

TEST_F(Streams, HealthIsThatOfTheWholeServer) {
  using grpc::health::v1::HealthCheckRequest;
  using grpc::health::v1::HealthCheckResponse;
  HealthCheckRequest request;
  const auto check = [&] {
    auto caught = std::make_shared<Caught>();
    router.find_name("/grpc.health.v1.Health/Check")
        ->unary->handler({std::make_unique<HealthCheckRequest>(request), {}, {caught, 1}});
    return caught;
  };
  EXPECT_EQ(check()->text, "status: SERVING");
  auto watched = read<HealthCheckResponse>("/grpc.health.v1.Health/Watch", request, 1);
  EXPECT_EQ(watched[0].status(), HealthCheckResponse::SERVING);
  EXPECT_FALSE(stream->outcome()) << "it goes on";
  request.set_service("no.such.Service");
  EXPECT_EQ(check()->error, (Error{Code::kNotFound, "unknown service"}));
  watched = read<HealthCheckResponse>("/grpc.health.v1.Health/Watch", request, 1);
  EXPECT_EQ(watched[0].status(), HealthCheckResponse::SERVICE_UNKNOWN);
}

TEST_F(Streams, ReflectionTellsEverythingThatIsNeededToCallAService) {
  using grpc::reflection::v1::ServerReflectionRequest;
  using grpc::reflection::v1::ServerReflectionResponse;
  const std::string method = "/grpc.reflection.v1.ServerReflection/ServerReflectionInfo";
  ServerReflectionRequest request;
  request.set_list_services("*");
  const auto listed = read<ServerReflectionResponse>(method, request);
  std::vector<std::string> names;
  for (const auto& service : listed.at(0).list_services_response().service()) names.push_back(service.name());
  for (const char* name :
       {"etcdserverpb.KV", "etcdserverpb.Watch", "etcdserverpb.Auth", "v3lockpb.Lock", "v3electionpb.Election",
        "grpc.health.v1.Health", "grpc.reflection.v1alpha.ServerReflection"}) {
    EXPECT_THAT(names, testing::Contains(name));
  }
  // A client's own pool, from nothing but the answer.
  for (const std::string& name : names) {
    request.set_file_containing_symbol(name);
    const auto found = read<ServerReflectionResponse>(method, request);
    std::map<std::string, google::protobuf::FileDescriptorProto> files;
    for (const std::string& bytes : found.at(0).file_descriptor_response().file_descriptor_proto()) {
      google::protobuf::FileDescriptorProto file;
      ASSERT_TRUE(file.ParseFromString(bytes));
      files[file.name()] = file;
    }
    google::protobuf::DescriptorPool pool;
    const std::function<void(const std::string&)> build = [&](const std::string& file) {
      if (pool.FindFileByName(file) != nullptr) return;
      ASSERT_TRUE(files.contains(file)) << file;
      for (const std::string& needed : files[file].dependency()) build(needed);
      ASSERT_NE(pool.BuildFile(files[file]), nullptr) << file;
    };
    for (const auto& [file, proto] : files) build(file);
    const auto* service = pool.FindServiceByName(name);
    ASSERT_NE(service, nullptr) << name;
    for (int i = 0; i < service->method_count(); ++i) {
      const auto* own = router.find_name("/" + name + "/" + std::string(service->method(i)->name()));
      const bool elsewhere = name == "etcdserverpb.Watch";  // needs a hub
      EXPECT_TRUE(own != nullptr || elsewhere) << service->method(i)->full_name() << " is promised and not there";
      if (own == nullptr) continue;
      const bool streams = service->method(i)->client_streaming() || service->method(i)->server_streaming();
      EXPECT_EQ(own->stream != nullptr, streams) << service->method(i)->full_name();
    }
  }
  request.set_file_containing_symbol("no.such.Thing");
  EXPECT_EQ(read<ServerReflectionResponse>(method, request).at(0).error_response().error_code(), 5);
}

}  // namespace
}  // namespace rpc
