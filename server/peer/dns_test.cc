// Outgoing and incoming peer connections while the name servers fail.
#include <dlfcn.h>
#include <gtest/gtest.h>
#include <netdb.h>
#include <unistd.h>

#include <atomic>
#include <boost/asio/executor_work_guard.hpp>
#include <optional>

#include "peer/address_check.h"
#include "peer/dial.h"
#include "peer/test_peer.h"

namespace {

enum class FakeLookup : uint8_t { kSucceeds, kMoved, kFails, kHangs };
std::atomic<FakeLookup> fake_lookup = FakeLookup::kSucceeds;

}  // namespace

// Resolves flaky.test as `fake_lookup` says.
extern "C" int getaddrinfo(const char* name, const char* service, const addrinfo* req, addrinfo** pai) {
  if (name != nullptr && std::string_view(name) == "flaky.test") {
    const FakeLookup lookup = fake_lookup;
    if (lookup == FakeLookup::kFails) return EAI_AGAIN;
    while (lookup == FakeLookup::kHangs) ::pause();
    name = lookup == FakeLookup::kMoved ? "127.0.0.2" : "127.0.0.1";
  }
  return reinterpret_cast<decltype(&getaddrinfo)>(::dlsym(RTLD_NEXT, "getaddrinfo"))(name, service, req, pai);
}

namespace peer {
namespace {

class FailingDns : public ::testing::Test {
 protected:
  // Checks a certificate for flaky.test against 127.0.0.1. Returns the error message, which is empty after a match.
  std::string check_address(FakeLookup lookup) {
    fake_lookup = lookup;
    std::optional<std::string> error;
    addresses_.check({.dns = {"flaky.test"}}, std::string("\x7f\0\0\1", 4),
                     [&](const Status& status) { error = status ? "" : status.error().message; });
    io_.restart();
    const auto work = boost::asio::make_work_guard(io_);
    while (!error && io_.run_one_for(std::chrono::seconds(20)) != 0) {
    }
    return error.value_or("no result");
  }

  boost::asio::io_context io_;
  Resolver resolver_{io_};
  AddressCheck addresses_{io_, resolver_, Milliseconds(0)};
};

TEST_F(FailingDns, DialingKeepsTheLastAddress) {
  Node node(1);
  const DialOptions options{.url = "http://flaky.test" + node.url().substr(node.url().rfind(':')),
                            .hello = {.kind = Hello::Kind::kAskLocalView},
                            .timeout = std::chrono::seconds(20)};
  for (const FakeLookup lookup : {FakeLookup::kSucceeds, FakeLookup::kFails, FakeLookup::kHangs}) {
    fake_lookup = lookup;
    std::string error = "no result";
    Dial::start(io_, resolver_, options,
                [&](const Result<Dialed>& dialed) { error = dialed ? "" : dialed.error().message; });
    io_.restart();
    io_.run();
    EXPECT_EQ(error, "") << static_cast<int>(lookup);
  }
}

TEST_F(FailingDns, AnAddressThatHasMatchedIsStillAccepted) {
  EXPECT_EQ(check_address(FakeLookup::kSucceeds), "");
  EXPECT_EQ(check_address(FakeLookup::kFails), "");
  EXPECT_EQ(check_address(FakeLookup::kHangs), "");
}

TEST_F(FailingDns, AnAddressThatHasNeverMatchedIsRefused) {
  EXPECT_TRUE(check_address(FakeLookup::kFails).starts_with("a DNS lookup failed"));
}

TEST_F(FailingDns, AMismatchEndsAnEarlierMatch) {
  EXPECT_EQ(check_address(FakeLookup::kSucceeds), "");
  std::string error;  // stays empty while the lookup is overdue, as it can be on a busy machine
  for (int i = 0; i < 80 && error.empty(); ++i) error = check_address(FakeLookup::kMoved);
  EXPECT_TRUE(error.starts_with("no alternative name")) << error;
  EXPECT_TRUE(check_address(FakeLookup::kFails).starts_with("a DNS lookup failed"));
}

}  // namespace
}  // namespace peer
