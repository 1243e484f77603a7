// TLS and client certificates.
#include <gtest/gtest.h>

#include <atomic>
#include <chrono>
#include <cstdlib>
#include <filesystem>
#include <memory>
#include <string>
#include <thread>

#include "conclave/async.h"
#include "conclave/client.h"
#include "conclave/session.h"
#include "conclave/watch.h"
#include "support/test_certificates.h"
#include "support/test_server.h"
#include "support/test_wait.h"

namespace conclave::security_test {
namespace {

using namespace std::chrono_literals;
using testing::Folder;
using testing::TestServer;

TestServer tls_server(const Folder& folder) {
  return TestServer({.program = CONCLAVE_ETCD,
                     .scheme = "https",
                     .arguments = {"--cert-file=" + folder("server.pem"), "--key-file=" + folder("server.key"),
                                   "--trusted-ca-file=" + folder("ca.pem"), "--client-cert-auth"}});
}

TEST(Tls, ChecksTheServerAndShowsItsCertificate) {
  const Folder folder;
  const TestServer server = tls_server(folder);
  const TlsOptions good{.ca_file = folder("ca.pem"),
                        .cert_file = folder("client.pem"),
                        .key_file = folder("client.key"),
                        .server_name = "etcd.test"};
  const auto with = [&](TlsOptions tls) {
    return Client::open({.endpoints = {server.endpoint()}, .tls = std::move(tls)}).or_throw();
  };

  const Client client = with(good);
  (void)client.put("k", "v").or_throw();
  EXPECT_EQ(client.get("k").or_throw()->value, "v");
  auto watch = Watch::open(client, {.key = "k"}).or_throw();
  ASSERT_TRUE(watch.wait_ready({.timeout = 10s}));
  auto session = Session::open(client, {.ttl = 2s}).or_throw();
  (void)client.put("k", "w", {.lease = session.lease()}).or_throw();
  EXPECT_EQ(watch.next({.timeout = 10s}).or_throw().events.at(0).kv.value, "w");

  const auto expect_refused = [&](TlsOptions tls) {
    const auto get = with(std::move(tls)).get("k", {.call = {.timeout = 500ms}});
    ASSERT_FALSE(get);
    // The last attempt may still be under way: then it is the deadline that is told.
    EXPECT_TRUE(get.error().code == Code::kUnavailable || get.error().code == Code::kDeadlineExceeded)
        << to_string(get.error());
  };
  TlsOptions wrong = good;
  wrong.server_name.clear();  // the certificate is not for 127.0.0.1
  expect_refused(wrong);
  wrong = good;
  wrong.ca_file = folder("other-ca.pem");
  expect_refused(wrong);
  wrong = good;
  wrong.ca_file.clear();
  expect_refused(wrong);
  wrong = good;
  wrong.cert_file = wrong.key_file = {};
  expect_refused(wrong);
}

TEST(Tls, TakesUpFilesThatChange) {
  const Folder folder;
  const TestServer server = tls_server(folder);
  folder.copy("other-ca.pem", "mine.pem");  // signed by itself: the server does not know it
  folder.copy("other-ca.key", "mine.key");
  const auto reloaded = std::make_shared<std::atomic<bool>>(false);
  const auto on_log = [reloaded](const LogLine& line) {
    if (line.text.starts_with("tls: the files have changed")) *reloaded = true;
  };
  const Client client = Client::open({.endpoints = {server.endpoint()},
                                      .log = on_log,
                                      .tls = {.ca_file = folder("ca.pem"),
                                              .cert_file = folder("mine.pem"),
                                              .key_file = folder("mine.key"),
                                              .server_name = "etcd.test"}})
                            .or_throw();
  EXPECT_FALSE(client.get("k", {.call = {.timeout = 500ms}}));
  folder.copy("client.pem", "mine.pem");
  folder.copy("client.key", "mine.key");
  // A call made before the reload can use up the retry budget on the old certificate.
  ASSERT_TRUE(testing::eventually([&] { return reloaded->load(); }));
  const auto got = client.get("k", {.call = {.timeout = 20s}});
  EXPECT_TRUE(got) << to_string(got.error());
}

// The part of a program of its own: ends while its threads call, and takes a while.
TEST(Ending, DISABLED_WhileThreadsCall) {
  static const struct Slow {
    ~Slow() { std::this_thread::sleep_for(60ms); }
  } slow;
  auto options = ClientOptions::from_environment().or_throw();
  options.tls.server_name = "etcd.test";
  const Client client = Client::open(std::move(options)).or_throw();
  for (int i = 0; i < 4; ++i) {
    std::thread([client] {
      while (true) (void)client.range({.key = "k"});
    }).detach();
  }
  std::thread([client] {  // each with a connection of its own
    for (int i = 0; i < 10'000; ++i) {
      (void)put_async(client, "k", "v");
      std::this_thread::sleep_for(200us);
    }
  })
      .detach();
  std::this_thread::sleep_for(50ms);
  std::exit(0);
}

TEST(Tls, AProgramMayEndWhileItsThreadsCall) {
  const Folder folder;
  const TestServer server = tls_server(folder);
  const std::string command = "CONCLAVE_ENDPOINTS=" + server.endpoint() + " CONCLAVE_CA_FILE=" + folder("ca.pem") +
                              " CONCLAVE_SDK_CERT_FILE=" + folder("client.pem") +
                              " CONCLAVE_SDK_KEY_FILE=" + folder("client.key") + " " +
                              std::filesystem::read_symlink("/proc/self/exe").string() +
                              " --gtest_also_run_disabled_tests --gtest_filter='Ending.*' >/dev/null";
  for (int i = 0; i < 10; ++i) EXPECT_EQ(std::system(command.c_str()), 0) << i;
}

TEST(Tls, TrustsAnIntermediateCaWithoutItsRoot) {
  const Folder folder;
  folder.issue("intermediate", "/CN=intermediate", "ca", "basicConstraints=critical,CA:TRUE");
  folder.issue("sibling", "/CN=sibling", "ca", "basicConstraints=critical,CA:TRUE");
  folder.issue("server", "/O=server", "intermediate");
  const TestServer server(
      {.scheme = "https", .arguments = {"--cert-file=" + folder("server.pem"), "--key-file=" + folder("server.key")}});
  const auto read = [&](const std::string& ca, const std::string& name, std::chrono::milliseconds timeout) {
    return Client::open({.endpoints = {server.endpoint()}, .tls = {.ca_file = folder(ca), .server_name = name}})
        .or_throw()
        .get("k", {.call = {.timeout = timeout}});
  };
  const auto got = read("intermediate.pem", "etcd.test", 10s);
  EXPECT_TRUE(got) << to_string(got.error());
  EXPECT_FALSE(read("intermediate.pem", "other.test", 300ms));
  EXPECT_FALSE(read("sibling.pem", "etcd.test", 300ms));
}

}  // namespace
}  // namespace conclave::security_test
