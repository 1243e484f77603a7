// Name lookups that hang, fail or change. This program replaces getaddrinfo for the names that a test sets.
#include <dlfcn.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <netdb.h>
#include <unistd.h>

#include <map>
#include <string>

#include "conclave/watch.h"
#include "runtime/guarded.h"
#include "support/test_log.h"
#include "support/test_server.h"
#include "support/test_wait.h"

namespace conclave {
namespace {

using namespace std::chrono_literals;
using testing::eventually;
using ::testing::HasSubstr;
using testing::LogCounter;

constexpr const char* kHangs = "hangs";  // permanently, so the end of each client and of the program is tested too
constexpr const char* kFails = "fails";

class Zone {
 public:
  void set(const std::string& name, const std::string& address) {
    const internal::MutexGuard lock(mutex_);
    addresses_[name] = address;
  }
  std::string look_up(const std::string& name) {
    const internal::MutexGuard lock(mutex_);
    ++lookups_[name];
    return addresses_.contains(name) ? addresses_[name] : name;
  }
  int lookups(const std::string& name) {
    const internal::MutexGuard lock(mutex_);
    return lookups_[name];
  }

 private:
  internal::AnnotatedMutex mutex_;
  std::map<std::string, std::string> addresses_ CONCLAVE_GUARDED_BY(mutex_);
  std::map<std::string, int> lookups_ CONCLAVE_GUARDED_BY(mutex_);
};

Zone& zone() {
  static auto* const instance = new Zone;  // lookups outlive main()
  return *instance;
}

class Dns : public ::testing::Test {
 protected:
  Client open(const std::string& name, const std::string& address) const {
    zone().set(name, address);
    const std::string url = "http://" + name + ":" + std::to_string(server_.port());
    return Client::open({.endpoints = {url}, .call_timeout = 20s, .log = log_.sink()}).or_throw();
  }
  static std::string failure_of(const Client& client) {
    const auto put = client.put("k", "v", {.call = {.timeout = 1500ms}});
    EXPECT_TRUE(!put && put.error().outcome == Outcome::kNothingHappened);
    return put ? "" : put.error().message;
  }

  testing::TestServer server_;
  const LogCounter log_{"the DNS lookup of "};
};

TEST_F(Dns, AHangingLookupIsNamedAndBlocksNoOtherName) {
  const Client client = open("dead.test", kHangs);
  const Watch watch = Watch::open(client, {.key = "k"}).or_throw();
  EXPECT_THAT(failure_of(client), HasSubstr("the DNS lookup of dead.test is not responding"));
  EXPECT_TRUE(open("healthy.test", "127.0.0.1").put("k", "v"));
  EXPECT_TRUE(eventually([&] { return log_.count() >= 2; }));  // the member and the watch stream
  EXPECT_THAT(watch.wait_ready({.timeout = 1ms}).error().message, ::testing::Not(HasSubstr("nginx")));
  EXPECT_EQ(zone().lookups("dead.test"), 1);
}

TEST_F(Dns, TheLastAddressIsKept) {
  const Client client = open("kept.test", "127.0.0.1");
  ASSERT_TRUE(client.get("k"));
  for (const char* fault : {kFails, kHangs}) {
    zone().set("kept.test", fault);
    server_.kill();
    server_.start();
    EXPECT_TRUE(client.get("k")) << fault;
  }
  EXPECT_TRUE(eventually([&] { return log_.count() > 0; }));
}

TEST_F(Dns, AChangedAddressIsUsed) {
  const Client client = open("moved.test", kFails);
  EXPECT_THAT(failure_of(client), HasSubstr("the DNS lookup of moved.test failed"));
  zone().set("moved.test", "127.0.0.2");  // the server does not listen there
  EXPECT_THAT(failure_of(client), HasSubstr("connect"));
  zone().set("moved.test", "127.0.0.1");
  EXPECT_TRUE(client.put("k", "v"));
}

}  // namespace
}  // namespace conclave

extern "C" int getaddrinfo(const char* name, const char* service, const addrinfo* req, addrinfo** pai) {
  const std::string address = conclave::zone().look_up(name);
  while (address == conclave::kHangs) ::pause();
  if (address == conclave::kFails) return EAI_AGAIN;
  return reinterpret_cast<decltype(&getaddrinfo)>(::dlsym(RTLD_NEXT, "getaddrinfo"))(address.c_str(), service, req,
                                                                                     pai);
}
