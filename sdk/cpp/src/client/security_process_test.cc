// TLS, client certificates and logins, against real etcd.
#include <gtest/gtest.h>

#include <chrono>
#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <string>
#include <thread>

#include "client/core.h"
#include "codec/codec.h"
#include "conclave/async.h"
#include "conclave/client.h"
#include "conclave/session.h"
#include "conclave/watch.h"
#include "support/test_server.h"
#include "support/test_wait.h"

namespace conclave::security_test {
namespace {

using namespace std::chrono_literals;
using internal::Access;
using internal::Json;
using testing::eventually;
using testing::TestServer;

// A temporary folder with an authority `ca`, a server's certificate for etcd.test alone, and a client's; `other-ca`
// signed neither.
class Folder {
 public:
  Folder() {
    char folder[] = "/tmp/conclave-sdk-test-XXXXXX";
    if (::mkdtemp(folder) == nullptr) std::abort();
    path_ = folder;
    write("extensions", "subjectAltName=DNS:etcd.test\nextendedKeyUsage=serverAuth,clientAuth\n");
    const std::string key = " -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes ";
    for (const char* ca : {"ca", "other-ca"}) {
      openssl("req -x509 -days 2 -subj /CN=" + std::string(ca) + key + "-keyout " + ca + ".key -out " + ca + ".pem");
    }
    for (const char* who : {"server", "client"}) {
      const std::string name(who);
      openssl("req -subj /O=" + name + key + "-keyout " + name + ".key -out " + name + ".csr");
      openssl("x509 -req -days 2 -CA ca.pem -CAkey ca.key -CAcreateserial -extfile extensions -in " + name +
              ".csr -out " + name + ".pem");
    }
  }
  ~Folder() {
    std::error_code ignored;
    std::filesystem::remove_all(path_, ignored);
  }
  Folder(const Folder&) = delete;
  Folder& operator=(const Folder&) = delete;

  std::string operator()(const std::string& file) const { return path_ + "/" + file; }
  void write(const std::string& file, const std::string& text) const { std::ofstream((*this)(file)) << text; }
  void copy(const std::string& from, const std::string& to) const {
    std::filesystem::copy_file((*this)(from), (*this)(to), std::filesystem::copy_options::overwrite_existing);
  }

 private:
  void openssl(const std::string& arguments) const {
    const std::string command = "cd " + path_ + " && openssl " + arguments + " 2>>log";
    if (std::system(command.c_str()) == 0) return;
    std::fprintf(stderr, "failed: openssl %s; log in %s\n", arguments.c_str(), path_.c_str());
    std::exit(1);
  }
  std::string path_;
};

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
  const Client client = Client::open({.endpoints = {server.endpoint()},
                                      .tls = {.ca_file = folder("ca.pem"),
                                              .cert_file = folder("mine.pem"),
                                              .key_file = folder("mine.key"),
                                              .server_name = "etcd.test"}})
                            .or_throw();
  EXPECT_FALSE(client.get("k", {.call = {.timeout = 500ms}}));
  folder.copy("client.pem", "mine.pem");
  folder.copy("client.key", "mine.key");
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
      put_async(client, "k", "v", {}, [](const auto&) {});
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
                              " CONCLAVE_CERT_FILE=" + folder("client.pem") +
                              " CONCLAVE_KEY_FILE=" + folder("client.key") + " " +
                              std::filesystem::read_symlink("/proc/self/exe").string() +
                              " --gtest_also_run_disabled_tests --gtest_filter='Ending.*' >/dev/null";
  for (int i = 0; i < 10; ++i) EXPECT_EQ(std::system(command.c_str()), 0) << i;
}

// Without a user yet: a root with this password, and authentication on.
void demand_logins(const Client& client, const std::string& password) {
  const auto tell = [&](const char* path, const Json& body) {
    (void)Access::core(client).call(path, body, internal::Effect::kOnce, {}).or_throw();
  };
  tell("/v3/auth/user/add", Json::object().set("name", "root").set("password", password));
  tell("/v3/auth/role/add", Json::object().set("name", "root"));
  tell("/v3/auth/user/grant", Json::object().set("user", "root").set("role", "root"));
  tell("/v3/auth/enable", Json::object());
}

TEST(Login, IsDoneByItselfAndAgainWhenTheTokenIsNoGood) {
  const Folder folder;
  TestServer server({.program = CONCLAVE_ETCD});
  folder.write("password", "first\n");
  const Client client =
      Client::open({.endpoints = {server.endpoint()}, .user = "root", .password_file = folder("password")}).or_throw();
  (void)client.put("k", "0").or_throw();  // while the server wants no login
  demand_logins(server.client(), "first");
  EXPECT_EQ(server.client().get("k").error().outcome, Outcome::kNeverWorks);
  (void)client.put("k", "1").or_throw();
  auto watch = Watch::open(client, {.key = "k"}).or_throw();
  ASSERT_TRUE(watch.wait_ready({.timeout = 10s}));
  auto session = Session::open(client, {.ttl = 20s}).or_throw();

  server.kill();  // etcd forgets its tokens
  server.start();
  (void)client.put("k", "2", {.lease = session.lease()}).or_throw();
  EXPECT_EQ(watch.next({.timeout = 20s}).or_throw().events.at(0).kv.value, "2");
  EXPECT_TRUE(session.close());
}

// etcd forgets a user's tokens when the password changes; to a watch it then says "permission denied".
TEST(Login, OpensWatchesWithATokenThatIsGood) {
  const Folder folder;
  TestServer server({.program = CONCLAVE_ETCD});
  demand_logins(server.client(), "old");
  folder.write("password", "old");
  const Client client =
      Client::open({.endpoints = {server.endpoint()}, .user = "root", .password_file = folder("password")}).or_throw();
  (void)client.put("k", "1").or_throw();
  std::this_thread::sleep_for(1100ms);  // a token that is newer would not be tried
  folder.write("password", "new");
  const Json change = Json::object().set("name", "root").set("password", "new");
  (void)Access::core(client).call("/v3/auth/user/changepw", change, internal::Effect::kOnce, {}).or_throw();
  auto watch = Watch::open(client, {.key = "k"}).or_throw();
  EXPECT_TRUE(watch.wait_ready({.timeout = 20s}));
}

TEST(Login, TellsThatThePasswordIsWrongAndReadsItAgain) {
  const Folder folder;
  TestServer server({.program = CONCLAVE_ETCD});
  demand_logins(server.client(), "right");
  folder.write("password", "wrong");
  const Client client =
      Client::open({.endpoints = {server.endpoint()}, .user = "root", .password_file = folder("password")}).or_throw();
  auto watch = Watch::open(client, {.key = "k"}).or_throw();
  const auto refused = client.put("k", "1");
  ASSERT_FALSE(refused);
  EXPECT_EQ(refused.error().outcome, Outcome::kNeverWorks);
  EXPECT_EQ(refused.error().message, "etcdserver: authentication failed, invalid user ID or password");
  folder.write("password", "right");
  EXPECT_TRUE(client.put("k", "1"));
  EXPECT_TRUE(watch.wait_ready({.timeout = 20s}));
}

}  // namespace
}  // namespace conclave::security_test
