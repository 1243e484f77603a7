#include "peer/dial.h"

#include <dlfcn.h>
#include <gtest/gtest.h>
#include <netdb.h>
#include <unistd.h>

#include <atomic>

#include "peer/test_peer.h"

// The name flaky.test resolves once, then fails once, and then hangs.
extern "C" int getaddrinfo(const char* name, const char* service, const addrinfo* req, addrinfo** pai) {
  static std::atomic<int> lookups = 0;
  if (name != nullptr && std::string_view(name) == "flaky.test") {
    if (++lookups == 2) return EAI_AGAIN;
    while (lookups > 2) ::pause();
    name = "127.0.0.1";
  }
  return reinterpret_cast<decltype(&getaddrinfo)>(::dlsym(RTLD_NEXT, "getaddrinfo"))(name, service, req, pai);
}

namespace peer {
namespace {

TEST(Dialing, KeepsTheLastAddressWhenLookupsFailOrHang) {
  Node node(1);
  boost::asio::io_context io;
  Resolver resolver(io);
  const DialOptions options{.url = "http://flaky.test" + node.url().substr(node.url().rfind(':')),
                            .hello = {.kind = Hello::Kind::kAskLocalView},
                            .timeout = std::chrono::seconds(20)};
  for (const char* lookup : {"succeeds", "fails", "hangs"}) {
    std::string error = "no result";
    Dial::start(io, resolver, options,
                [&](const Result<Dialed>& dialed) { error = dialed ? "" : dialed.error().message; });
    io.restart();
    io.run();
    EXPECT_EQ(error, "") << lookup;
  }
}

}  // namespace
}  // namespace peer
