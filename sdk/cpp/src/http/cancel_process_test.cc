// Canceling a request is safe at any moment and closes its connection, with both transports.
#include <gtest/gtest.h>

#include <chrono>
#include <cstdlib>
#include <filesystem>
#include <future>
#include <iterator>
#include <memory>
#include <random>
#include <set>
#include <string>
#include <thread>
#include <vector>

#include "http/transport.h"
#include "support/test_certificates.h"
#include "support/test_server.h"
#include "support/test_wait.h"

namespace conclave::cancel_test {
namespace {

using namespace std::chrono_literals;
using internal::HttpReply;
using internal::Member;

int cancellations() {  // per thread
  const char* const text = std::getenv("CONCLAVE_TEST_CANCELLATIONS");
  return text != nullptr ? std::stoi(text) : 100;
}

// Counts sockets, not their descriptors.
long open_sockets() {
  std::set<std::string> sockets;
  for (const auto& entry : std::filesystem::directory_iterator("/proc/self/fd")) {
    std::error_code closed;
    const std::string target = std::filesystem::read_symlink(entry, closed);
    if (target.starts_with("socket:")) sockets.insert(target);
  }
  return std::ssize(sockets);
}

class CancelRequest : public ::testing::TestWithParam<std::string> {
 protected:
  // cpprestsdk would spend most of the test parsing the system's CAs.
  static void SetUpTestSuite() { ::setenv("SSL_CERT_FILE", "/dev/null", 1); }
  static void TearDownTestSuite() { ::unsetenv("SSL_CERT_FILE"); }

  std::shared_ptr<Member> new_member() const {
    if (GetParam() == "http") return internal::system_transport()->member(server_.endpoint(), {});
    const internal::TlsTexts texts{.ca = testing::text_of_file(folder_("ca.pem"))};
    const auto tls = [texts] { return std::make_shared<const internal::TlsTexts>(texts); };
    return internal::system_transport()->member(server_.endpoint(), {.tls = tls, .server_name = "etcd.test"});
  }

  static int status_of_version(Member& member) {
    const auto status = std::make_shared<std::promise<int>>();
    member.get("/version", [status](const HttpReply& reply) { status->set_value(reply.status); });
    return status->get_future().get();
  }

  std::vector<std::string> server_arguments() const {
    if (GetParam() == "http") return {};
    return {"--cert-file=" + folder_("server.pem"), "--key-file=" + folder_("server.key")};
  }

  const testing::Folder folder_;
  testing::TestServer server_{{.scheme = GetParam(), .arguments = server_arguments()}};
};

TEST_P(CancelRequest, IsSafeAtAnyMoment) {
  const long before = open_sockets();
  {
    const auto member = new_member();
    std::vector<std::jthread> threads;
    for (unsigned seed = 0; seed < 4; ++seed) {
      threads.emplace_back([&member, seed] {
        std::mt19937 random(seed);
        std::chrono::microseconds delay{1000};
        for (int i = 0; i < cancellations(); ++i) {
          const auto exchange = member->get("/version", [](const HttpReply&) {});
          std::this_thread::sleep_for(delay * (random() % 100) / 100);
          delay = exchange->cancel() ? delay * 21 / 20 : delay * 4 / 5 + 20us;  // follows the duration of a request
        }
      });
    }
    threads.clear();
    EXPECT_EQ(status_of_version(*member), 200);
  }
  EXPECT_TRUE(testing::eventually([&] { return open_sockets() == before; })) << open_sockets() - before;
}

TEST_P(CancelRequest, ClosesConnectionsToAStalledMember) {
  const long before = open_sockets();
  const auto member = new_member();
  ASSERT_EQ(status_of_version(*member), 200);
  server_.pause();
  std::vector<std::shared_ptr<internal::Exchange>> exchanges;
  // One reuses the connection. The others wait for their handshake or response.
  for (int i = 0; i < 3; ++i) exchanges.push_back(member->get("/version", [](const HttpReply&) {}));
  ASSERT_TRUE(testing::eventually([&] { return open_sockets() >= before + 3; }));
  for (const auto& exchange : exchanges) EXPECT_TRUE(exchange->cancel());
  EXPECT_TRUE(testing::eventually([&] { return open_sockets() == before; })) << open_sockets() - before;
  server_.resume();
}

INSTANTIATE_TEST_SUITE_P(Scheme, CancelRequest, ::testing::Values("http", "https"),
                         [](const auto& scheme) { return scheme.param; });

}  // namespace
}  // namespace conclave::cancel_test
