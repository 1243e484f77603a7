// The SDK in a process that has run out of file descriptors.
#include <fcntl.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <sys/resource.h>
#include <unistd.h>

#include <cstdlib>
#include <string>
#include <vector>

#include "conclave/conclave.h"
#include "support/test_certificates.h"
#include "support/test_server.h"
#include "support/test_wait.h"

namespace conclave::descriptor_limit_test {
namespace {

using namespace std::chrono_literals;
using testing::TestServer;

// While it exists, the process can open only `count` more descriptors.
class FreeDescriptors {
 public:
  explicit FreeDescriptors(int count) {
    EXPECT_EQ(::getrlimit(RLIMIT_NOFILE, &before_), 0);
    // Another thread may still be closing descriptors, so "none" allows only the numbers of the standard streams.
    const rlimit low{.rlim_cur = count == 0 ? 3U : 256U, .rlim_max = before_.rlim_max};
    EXPECT_EQ(::setrlimit(RLIMIT_NOFILE, &low), 0);
    for (int fd = 0; (fd = ::open("/dev/null", O_RDONLY | O_CLOEXEC)) >= 0;) taken_.push_back(fd);
    for (int i = 0; i < count; ++i) release_one();
  }
  ~FreeDescriptors() {
    while (!taken_.empty()) release_one();
    ::setrlimit(RLIMIT_NOFILE, &before_);
  }
  FreeDescriptors(const FreeDescriptors&) = delete;
  FreeDescriptors& operator=(const FreeDescriptors&) = delete;

 private:
  void release_one() {
    ::close(taken_.back());
    taken_.pop_back();
  }

  rlimit before_{};
  std::vector<int> taken_;
};

// Allows one more descriptor in each attempt, so that every creation in open() fails once.
Client open_with_fewest_descriptors(const ClientOptions& options) {
  for (int count = 0; count < 16; ++count) {
    const FreeDescriptors limit(count);
    auto client = Client::open(options);
    if (client) {
      EXPECT_GT(count, 0) << "a client opened without any descriptor";
      return std::move(*client);
    }
    EXPECT_EQ(client.error().code, Code::kResourceExhausted) << to_string(client.error());
    EXPECT_EQ(client.error().outcome, Outcome::kNothingHappened);
    EXPECT_THAT(client.error().message, ::testing::HasSubstr("many open files"));
  }
  throw std::runtime_error("the client did not open");
}

TestServer start_tls_server(const testing::Folder& folder) {
  return TestServer(
      {.scheme = "https", .arguments = {"--cert-file=" + folder("server.pem"), "--key-file=" + folder("server.key")}});
}

TEST(DescriptorLimit, OpenFailsOrReturnsAClientWithTimers) {
  const TestServer server;
  for (const char* name : {"first", "second"}) {  // only the first client of a process sets up the transport
    const Client client = open_with_fewest_descriptors(server.options());
    const Session session = Session::open(client).or_throw();
    const Lock lock = Mutex(session, name).lock().or_throw();
    testing::StopTime<std::chrono::steady_clock> lost(lock.lost());
    (void)client.del(lock.key()).or_throw();
    ASSERT_TRUE(lost.wait(10s)) << "the timer that starts the watch of the key did not run";
  }
}

TEST(DescriptorLimit, OpenDoesNotBlameTheTlsFiles) {
  const testing::Folder folder;
  const TestServer server = start_tls_server(folder);
  const Client client = open_with_fewest_descriptors(
      {.endpoints = {server.endpoint()}, .tls = {.ca_file = folder("ca.pem"), .server_name = "etcd.test"}});
  EXPECT_TRUE(client.put("k", "v"));
}

void expect_failure_and_recovery(const Client& client) {
  {
    const FreeDescriptors limit(0);
    const auto put = client.put("k", "v", {.call = {.timeout = 200ms}});
    ASSERT_FALSE(put);
    EXPECT_EQ(put.error().outcome, Outcome::kNothingHappened) << to_string(put.error());
  }
  const auto put = client.put("k", "v");
  EXPECT_TRUE(put) << to_string(put.error());
}

TEST(DescriptorLimit, CallsFailAndRecover) {
  const TestServer server;
  const Client by_address = server.client();
  const Client by_name = Client::open({.endpoints = {"http://localhost:" + std::to_string(server.port())}}).or_throw();
  expect_failure_and_recovery(by_address);
  expect_failure_and_recovery(by_name);
}

TEST(DescriptorLimit, TheSystemsAuthoritiesAreReadAgain) {
  const testing::Folder folder;
  const TestServer server = start_tls_server(folder);
  ASSERT_EQ(::setenv("SSL_CERT_FILE", folder("ca.pem").c_str(), 1), 0);
  expect_failure_and_recovery(
      open_with_fewest_descriptors({.endpoints = {server.endpoint()}, .tls = {.server_name = "etcd.test"}}));
  ::unsetenv("SSL_CERT_FILE");
}

}  // namespace
}  // namespace conclave::descriptor_limit_test
