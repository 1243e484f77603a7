// An event for many watchers, on an io thread that the test runs one pass at a time.
#include <gmock/gmock.h>
#include <sys/socket.h>
#include <unistd.h>

#include <array>
#include <deque>

#include "http/http1/http1_connection.h"
#include "http/io/io_thread.h"
#include "http/tests/test_service.h"

namespace http {
namespace {

class PairedClient {
 public:
  explicit PairedClient(IoThread& io) {
    std::array<int, 2> sockets{};
    EXPECT_EQ(::socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0, sockets.data()), 0);
    socket_ = sockets[0];
    io.shared().connections_open.fetch_add(1);
    io.adopt(sockets[1], std::make_shared<Peer>(), /*tcp=*/false);
  }
  ~PairedClient() { ::close(socket_); }
  PairedClient(const PairedClient&) = delete;
  PairedClient& operator=(const PairedClient&) = delete;

  void post(const std::string& path, const std::string& body) const {
    const std::string request =
        "POST " + path + " HTTP/1.1\r\nHost: x\r\nContent-Length: " + std::to_string(body.size()) + "\r\n\r\n" + body;
    EXPECT_EQ(::send(socket_, request.data(), request.size(), 0), std::ssize(request));
  }
  std::string received() const {
    std::string bytes(4096, '\0');
    bytes.resize(static_cast<size_t>(std::max<ssize_t>(0, ::recv(socket_, bytes.data(), bytes.size(), 0))));
    return bytes;
  }

 private:
  int socket_ = -1;
};

TEST(FanOut, OtherRequestsAreServedBeforeAllWatchersHaveTheEvent) {
  constexpr int kWatchers = 200;
  test::Service service;
  Shared shared(service.router, {}, make_http1_connection);
  IoThread io(shared, 0);
  const auto run_until_idle = [&io] {
    while (io.run_pass(/*wait=*/false)) {
    }
  };
  std::deque<PairedClient> watchers;
  for (int i = 0; i < kWatchers; ++i) watchers.emplace_back(io).post("/v3/watch", R"({"create_request":{}})");
  const PairedClient writer(io);
  run_until_idle();
  for (const auto& watcher : watchers) EXPECT_THAT(watcher.received(), testing::HasSubstr("created"));
  const auto count_new_events = [&watchers] {
    return std::ranges::count_if(
        watchers, [](const auto& watcher) { return watcher.received().find("events") != std::string::npos; });
  };

  etcdserverpb::WatchResponse event;
  event.add_events()->mutable_kv()->set_key("k");
  service.publish(event);
  io.run_pass(/*wait=*/false);
  writer.post("/v3/kv/put", R"({"key":"aw=="})");
  std::string response;
  while (response.empty() && io.run_pass(/*wait=*/false)) response = writer.received();
  EXPECT_THAT(response, testing::HasSubstr("revision"));
  const auto before_response = count_new_events();
  EXPECT_LT(before_response, kWatchers / 2);
  run_until_idle();
  EXPECT_EQ(before_response + count_new_events(), kWatchers);
  io.join();
}

}  // namespace
}  // namespace http
