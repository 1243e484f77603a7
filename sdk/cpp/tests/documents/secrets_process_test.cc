// A ConfigReloader with secrets, against a server.
#include <stdexcept>

#include "layers_fixture.h"

namespace conclave::layers_process_test {
namespace {

using testing::encrypted;
using ::testing::HasSubstr;
using ::testing::Not;
using ::testing::StartsWith;
using ConfigSecrets = ConfigLayers;

constexpr const char* kOtherIdentity = "AGE-SECRET-KEY-13JDGJQ2AAPYQV92257SKU6A7EPTHLM4AXKU224GLVN28MXZDZW9QF2V7EJ\n";

TEST_F(ConfigSecrets, NoMessageQuotesASecret) {
  const std::string secret = kSecret;
  put("common/app.yaml", "pool: {shared: 1}");
  auto config = options();
  config.identity_file = testing::identity_path();
  config.validate = [](const Settings& settings) -> Status {
    if (settings.own == 1) return fail(Code::kInvalidArgument, "cannot log in with u:" + settings.password + "@db");
    if (settings.own == 2) throw std::runtime_error("thrown with " + settings.password.substr(2, 12));
    return {};
  };
  config.on_change = [](const auto&, const auto& now) { throw std::runtime_error("late " + now->value.password); };
  const Reloader reloader = start_reporting(config);
  std::string reports;
  for (const auto& [plain, message] :
       ConfigMap{{"pool: {own: " + secret + "}", "orders/app.yaml.age: line 1: pool.own: <value> is not"},
                 {"a: 1\nb: *" + secret, "orders/app.yaml.age: line 2"},
                 {"pool: {own: 1}\npassword: " + secret, "cannot log in with u:<secret>@db"},
                 {"pool: {own: 2}\npassword: " + secret, "thrown with <secret>"}}) {
    const Rollout rollout = orders.wait(publish(orders, {{"app.yaml.age", encrypted(plain)}})).or_throw();
    EXPECT_EQ(rollout.outcome, RolloutOutcome::kFailed);
    EXPECT_TRUE(rejections.gets(message));
    reports += rollout.instances.at(0).reason;
  }
  put("orders/app.yaml.age", encrypted(secret + ": 1\npassword: " + secret));
  EXPECT_TRUE(log.gets("no field reads: orders/app.yaml.age: line 1: <secret>") && log.gets("late <secret>"));
  EXPECT_THAT(log.text() + rejections.text() + reports, Not(HasSubstr("s3cret")));
}

TEST_F(ConfigSecrets, NoMessageQuotesThePreviousSecret) {
  const std::string chinese = "\xE5\xAF\x86\xE7\xA0\x81";
  put("orders/app.yaml.age", encrypted(std::string("password: ") + kSecret));
  auto config = options();
  config.identity_file = testing::identity_path();
  config.validate = [&](const Settings& settings) -> Status {
    if (settings.own == 0) return {};
    return fail(Code::kInvalidArgument, std::string("cannot replace ") + kSecret + " with " + settings.password);
  };
  config.on_change = [](const auto& before, const auto&) { throw std::runtime_error("was " + before->value.password); };
  const Reloader reloader = start(config);
  put("orders/app.yaml.age", encrypted("pool: {own: 1}\npassword: " + chinese));
  EXPECT_TRUE(log.gets("cannot replace <secret> with <secret>"));
  put("orders/app.yaml.age", encrypted("password: next"));
  EXPECT_TRUE(log.gets("was <secret>"));
  EXPECT_THAT(log.text() + rejections.text(), Not(HasSubstr("s3cret")));
}

TEST_F(ConfigSecrets, ASecretWithoutAnIdentityIsRejected) {
  put("orders/app.yaml", "password: changeme");
  put("orders/dog.age", "unknown");
  auto alone = options();
  alone.inherits.clear();
  const Reloader reloader = start_reporting(options());
  put("orders/app.yaml.age", encrypted("password: new"));
  EXPECT_TRUE(rejections.gets("orders/app.yaml.age: cannot decrypt it"));
  alone.call.timeout = 3s;
  const auto refused = open(alone, server.options());
  ASSERT_FALSE(refused);
  EXPECT_EQ(refused.error().code, Code::kPermissionDenied);
  EXPECT_THAT(refused.error().message, StartsWith("orders/app.yaml.age: cannot decrypt it: no identity is given"));
}

TEST_F(ConfigSecrets, AWrongKeyIsARejectionUntilTheIdentityFileHasTheRightOne) {
  put("orders/app.yaml", "password: old");
  auto config = options();
  config.identity_file = directory("key");
  EXPECT_THAT(open(config, server.options()).error().message, HasSubstr("identity_file: "));
  std::ofstream(config.identity_file) << kOtherIdentity;
  const Reloader reloader = start(config);
  put("orders/app.yaml.age", encrypted("password: new"));
  EXPECT_TRUE(rejections.gets("orders/app.yaml.age: cannot decrypt it: "));
  EXPECT_EQ(reloader.snapshot()->value.password, "old");
  std::ofstream(config.identity_file, std::ios::app) << text_of_file(testing::identity_path());
  EXPECT_TRUE(reaches(reloader, {.password = "new"}));

  std::filesystem::remove(config.identity_file);
  put("orders/app.yaml.age", encrypted("password: newer"));
  EXPECT_TRUE(reaches(reloader, {.password = "newer"}));
  EXPECT_TRUE(log.gets("its previous keys stay in use"));
  std::ofstream(config.identity_file) << kOtherIdentity << "AGE-SECRET-KEY-1TYPO";
  EXPECT_TRUE(log.gets("line 2 is no valid private key") && log.gets("so a restart would fail: orders/app.yaml.age"));
}

}  // namespace
}  // namespace conclave::layers_process_test
