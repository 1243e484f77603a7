#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <future>
#include <stdexcept>

#include "conclave/config.h"
#include "conclave/watch.h"
#include "config/adoption_reporter.h"
#include "config/config_values.h"
#include "runtime/guarded.h"
#include "support/test_auth.h"
#include "support/test_files.h"
#include "support/test_log.h"
#include "support/test_releases.h"
#include "support/test_server.h"
#include "support/test_wait.h"

namespace conclave::adoption_test {
namespace {

using namespace std::chrono_literals;
using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;
using testing::LogCounter;
using testing::ReleaseWriter;
using testing::soon;
using ::testing::StartsWith;
using Reloader = ConfigReloader<std::string>;
using Report = internal::releases::ReportRecord;

constexpr const char* kPrefix = "config/orders/";
constexpr const char* kModeKey = "config/orders/mode";

ReleaseWriter::Values mode(std::string value) { return {{"mode", std::move(value)}}; }

// Rejects values that begin with "bad".
Result<std::string> bind_mode(const ConfigSet& set) {
  const std::string* value = set.find("mode");
  if (value == nullptr) return fail(Code::kInvalidArgument, "mode is missing");
  if (value->starts_with("bad")) return fail(Code::kInvalidArgument, "mode is " + *value);
  return *value;
}

// A reloader that records its callbacks.
class Instance {
 public:
  Instance(const Client& client, AdoptionOptions adoption, std::string cache_file = {})
      : reloader_(Reloader::open(client, {.prefix = kPrefix,
                                          .bind = bind_mode,
                                          .cache_file = std::move(cache_file),
                                          .on_change =
                                              [this](const auto& before, const auto& now) {
                                                EXPECT_TRUE(now->resets > before->resets ||
                                                            now->revision >= before->revision);
                                                record(now->value);
                                              },
                                          .on_rejected = [this](Revision, const Error&) { record("rejected"); },
                                          .call = {.timeout = 30s},
                                          .settle = 0ms,
                                          .adoption = std::move(adoption)})
                      .or_throw()) {}

  const Reloader* operator->() const { return &reloader_; }
  std::string value() const { return reloader_.snapshot()->value; }
  bool reaches(const std::string& wanted) const {
    return soon([&] { return value() == wanted; });
  }
  std::vector<std::string> events() const {
    const internal::MutexGuard lock(mutex_);
    return events_;
  }

 private:
  void record(std::string event) {
    const internal::MutexGuard lock(mutex_);
    events_.push_back(std::move(event));
  }

  mutable internal::AnnotatedMutex mutex_;
  std::vector<std::string> events_ CONCLAVE_GUARDED_BY(mutex_);
  Reloader reloader_;
};

// Whether the report comes to name this running release, and this rejected one or none.
bool reports(const ReleaseWriter& releases, const std::string& id, std::int64_t running,
             std::optional<std::int64_t> rejected = std::nullopt) {
  return soon([&] {
    const std::optional<Report> report = releases.report(id);
    if (!report || report->release != running) return false;
    return report->rejected ? report->rejected->release == rejected : !rejected;
  });
}

class ConfigAdoption : public ::testing::Test {
 protected:
  ConfigAdoption() { releases.publish(mode("one")); }

  Report report_of(const std::string& id) const { return releases.report(id).value_or(Report{}); }
  std::string rejection_of(const std::string& id) const {
    return report_of(id).rejected.value_or(internal::releases::Rejection{}).reason;
  }
  LeaseId lease_of(const std::string& id) const {
    return client.get(releases.keys().instance(id)).or_throw().value_or(KeyValue{}).lease;
  }
  std::string cached() const { return internal::read_config(cache, kPrefix).or_throw().values.at("mode"); }

  testing::TestServer server;
  Client client = server.client();
  ReleaseWriter releases{client, kPrefix};
  const testing::TemporaryDirectory directory;
  const std::string cache = directory("cache");
};

TEST_F(ConfigAdoption, AValidationThatIsInterruptedByStoppingOpenIsNoRejection) {
  const LogCounter logged("is not usable");
  ClientOptions options = server.options();
  options.log = logged.sink();
  Watch reported = Watch::open(client, {.key = releases.keys().instance(""), .prefix = true}).or_throw();
  reported.wait_ready().or_throw();
  for (const std::string offered : {"one", "canary"}) {
    if (offered == "canary") releases.start_canary(mode(offered));
    std::stop_source stop;
    std::vector<std::string> validated;
    const auto interrupted = [&](const std::string& value) -> Status {
      validated.push_back(value);
      stop.request_stop();
      return fail(Code::kInvalidArgument, "interrupted");
    };
    const auto opened = Reloader::open(Client::open(options).or_throw(),
                                       {.prefix = kPrefix,
                                        .bind = bind_mode,
                                        .validate = interrupted,
                                        .on_rejected = [](Revision, const Error& why) { ADD_FAILURE() << why.message; },
                                        .call = {.timeout = 30s, .stop = stop.get_token()},
                                        .adoption = AdoptionOptions{.id = offered}});
    ASSERT_FALSE(opened);
    EXPECT_EQ(opened.error().code, Code::kCancelled);
    EXPECT_THAT(validated, ElementsAre(offered));
  }
  EXPECT_EQ(logged.count(), 0);
  const Revision end = client.put(releases.keys().instance("end"), "").or_throw().revision;
  for (Revision seen{}; seen < end;) {
    const WatchBatch batch = reported.next({.timeout = 30s}).or_throw();
    for (const Event& event : batch.events) EXPECT_THAT(event.kv.value, ::testing::Not(HasSubstr("interrupted")));
    seen = batch.revision;
  }
}

TEST_F(ConfigAdoption, ReportsReleasesRejectionsAndDrift) {
  const Instance a(client, {.id = "a", .labels = {{"zone", "x"}}});
  EXPECT_EQ(releases.report("a"), (Report{.labels = {{"zone", "x"}},
                                          .accepts_canary = true,
                                          .release = 1,
                                          .digest = internal::releases::digest_of(mode("one"))}));
  releases.publish(mode("one"));
  ASSERT_TRUE(reports(releases, "a", 2));
  EXPECT_EQ(a->release(), RunningRelease{.number = 2});
  EXPECT_THAT(a.events(), IsEmpty());

  const std::string bad = "bad\xff" + std::string(100000, 'x');
  releases.publish(mode(bad));
  ASSERT_TRUE(reports(releases, "a", 2, 3));
  EXPECT_THAT(rejection_of("a"), StartsWith("config/orders/mode is bad"));
  EXPECT_LT(rejection_of("a").size(), 1100u);
  releases.publish(mode(bad));
  ASSERT_TRUE(reports(releases, "a", 2, 4));
  releases.publish(mode("five"));
  ASSERT_TRUE(reports(releases, "a", 5));

  (void)client.put(kModeKey, "direct").or_throw();
  ASSERT_TRUE(reports(releases, "a", 0));
  EXPECT_EQ(a->release(), (RunningRelease{.number = 5, .drift = true}));
  (void)client.put(kModeKey, "five").or_throw();
  ASSERT_TRUE(reports(releases, "a", 5));
  EXPECT_THAT(a.events(), ElementsAre("rejected", "rejected", "five", "direct", "five"));
}

TEST_F(ConfigAdoption, CanaryReachesOnlySelectedInstancesAndNeverTheCacheFile) {
  const Instance a(client, {.id = "a", .labels = {{"zone", "x"}}}, cache);
  const Instance b(client, {.id = "b"});
  const Reloader plain =
      Reloader::open(client, {.prefix = kPrefix, .bind = bind_mode, .adoption = std::nullopt}).or_throw();
  releases.start_canary(mode("two"), {.labels = {{"zone", "x"}}});
  ASSERT_TRUE(reports(releases, "a", 2));
  EXPECT_EQ(a->release(), (RunningRelease{.number = 2, .canary = true}));
  EXPECT_EQ(cached(), "one");
  releases.abort();
  ASSERT_TRUE(reports(releases, "a", 1));

  releases.start_canary(mode("bad"), {.labels = {{"zone", "x"}}});
  ASSERT_TRUE(reports(releases, "a", 1, 3));
  releases.abort();
  ASSERT_TRUE(reports(releases, "a", 1));

  releases.start_canary(mode("four"), {.labels = {{"zone", "x"}}});
  ASSERT_TRUE(reports(releases, "a", 4));
  EXPECT_EQ(plain.snapshot()->value, "one");
  releases.promote();
  ASSERT_TRUE(reports(releases, "b", 4));
  EXPECT_TRUE(soon([&] { return cached() == "four" && !a->release().canary && plain.snapshot()->value == "four"; }));
  EXPECT_THAT(a.events(), ElementsAre("two", "one", "rejected", "four"));
  EXPECT_THAT(b.events(), ElementsAre("four"));
  EXPECT_EQ(plain.release(), RunningRelease{});
  EXPECT_EQ(testing::keys_below(client, releases.keys().instances()), 2);
}

TEST_F(ConfigAdoption, NeverReturnsToOldValuesDuringAPromotion) {
  const Instance a(client, {.id = "a"});
  std::vector<std::string> expected;
  for (int release = 2; release < 22; ++release) {
    expected.push_back(std::to_string(release));
    releases.start_canary(mode(expected.back()));
    ASSERT_TRUE(reports(releases, "a", release));
    releases.promote();
    ASSERT_TRUE(soon([&] { return a->release() == RunningRelease{.number = release}; }));
  }
  EXPECT_EQ(a.events(), expected);
}

TEST_F(ConfigAdoption, StartsDuringACanary) {
  releases.start_canary(mode("two"));
  const Instance a(client, {.id = "a"});
  EXPECT_EQ(a.value(), "two");
  EXPECT_EQ(report_of("a").release, 2);
  releases.abort();
  releases.start_canary(mode("bad"));
  const Instance b(client, {.id = "b"});
  EXPECT_EQ(b.value(), "one");
  EXPECT_EQ(rejection_of("b"), "config/orders/mode is bad");
  EXPECT_TRUE(reports(releases, "a", 1, 3));
  EXPECT_EQ(a.value(), "one");
}

TEST_F(ConfigAdoption, LeavesAnAbortedCanaryEvenIfTheLiveKeysAreRejected) {
  const Instance a(client, {.id = "a"}, cache);
  releases.publish(mode("bad"));
  releases.start_canary(mode("three"));
  ASSERT_TRUE(reports(releases, "a", 3));
  const Instance restarted(client, {.id = "b"}, cache);
  EXPECT_EQ(restarted.value(), "three");
  releases.abort();
  EXPECT_TRUE(reports(releases, "a", 1, 2));
  EXPECT_TRUE(reports(releases, "b", 0, 2));
  EXPECT_EQ(a.value(), "one");
  EXPECT_EQ(restarted.value(), "one");
  EXPECT_EQ(restarted->snapshot()->source, ViewSource::kDisk);
}

TEST_F(ConfigAdoption, SurvivesCorruptReleaseData) {
  const LogCounter warnings("without adoption reports or canaries");
  ClientOptions options = server.options();
  options.log = warnings.sink();
  releases.start_canary(mode("two"));
  (void)client.put(releases.keys().content(2), internal::releases::encode_content(mode("other"))).or_throw();
  const Instance a(Client::open(options).or_throw(), {.id = "a"});
  EXPECT_EQ(a.value(), "one");
  EXPECT_THAT(rejection_of("a"), HasSubstr("does not match its digest"));

  (void)client.put(releases.keys().state(), "not JSON").or_throw();
  EXPECT_TRUE(soon([&] { return !releases.report("a"); }));
  (void)client.put(kModeKey, "direct").or_throw();
  EXPECT_TRUE(a.reaches("direct"));
  releases.publish(mode("three"));
  EXPECT_TRUE(reports(releases, "a", 3));
  EXPECT_TRUE(soon([&] { return warnings.count() > 0; }));
  EXPECT_EQ(warnings.count(), 1);
}

TEST_F(ConfigAdoption, ReportsAgainAfterLosingItsLeaseOrKey) {
  releases.start_canary(mode("two"));
  const Instance a(client, {.id = "a"});
  const LeaseId first = lease_of("a");
  testing::revoke(client, first);
  ASSERT_TRUE(reports(releases, "a", 2));
  EXPECT_NE(lease_of("a"), first);
  (void)client.del(releases.keys().instance("a")).or_throw();
  ASSERT_TRUE(reports(releases, "a", 2));
  (void)client.put(releases.keys().instance("a"), encode(Report{.release = 9})).or_throw();
  ASSERT_TRUE(reports(releases, "a", 2));
  EXPECT_THAT(a.events(), IsEmpty());
}

TEST_F(ConfigAdoption, StartsFromDiskAndFollowsARestoredCluster) {
  server.kill();
  server.back_up();
  server.start();
  for (int i = 0; i < 20; ++i) releases.publish(mode("later"));
  const Instance a(client, {.id = "a"}, cache);
  server.kill();
  const Reloader offline = Reloader::open(server.client(), {.prefix = kPrefix,
                                                            .bind = bind_mode,
                                                            .cache_file = cache,
                                                            .call = {.timeout = 200ms},
                                                            .adoption = {{.id = "b"}}})
                               .or_throw();
  EXPECT_EQ(offline.snapshot()->value, "later");
  EXPECT_EQ(offline.release(), RunningRelease{});
  server.restore();
  server.start();
  EXPECT_TRUE(a.reaches("one"));
  EXPECT_TRUE(reports(releases, "a", 1));
  EXPECT_TRUE(reports(releases, "b", 1));
  EXPECT_EQ(a->snapshot()->resets, 1u);
}

TEST_F(ConfigAdoption, InstancesWithTheSameIdBothStayVisible) {
  const Instance older(client, {.id = "a"});
  const Instance newer(client, {.id = "a"});
  ASSERT_TRUE(soon([&] { return older->instance_id() != "a"; }));
  EXPECT_THAT(older->instance_id(), StartsWith("a-"));
  releases.start_canary(mode("two"));
  EXPECT_TRUE(reports(releases, "a", 2));
  EXPECT_TRUE(reports(releases, older->instance_id(), 2));
  EXPECT_EQ(newer->instance_id(), "a");
  EXPECT_EQ(testing::keys_below(client, releases.keys().instances()), 2);
}

TEST_F(ConfigAdoption, RemovesItsReportWhenItEnds) {
  {
    const Instance destroyed(client, {.ttl = 1h});
    EXPECT_TRUE(releases.report(destroyed->instance_id()));
  }
  EXPECT_TRUE(testing::keys_become(client, releases.keys().instances(), 0));

  Client own = server.client();
  const Instance closed(own, {.id = "a", .ttl = 1h});
  own.close({.timeout = 30s}).or_throw();
  EXPECT_FALSE(releases.report("a"));
  EXPECT_EQ(closed.value(), "one");
}

TEST_F(ConfigAdoption, ReportsAfterOnChangeWhichMayThrowOrDestroyTheReloader) {
  std::promise<void> opened;
  std::promise<void> destroyed;
  std::optional<Reloader> reloader;
  const auto on_change = [&, ready = opened.get_future().share()](const auto&, const auto& now) {
    ready.wait();
    if (now->value == "two") {
      EXPECT_EQ(report_of("a").release, 1);
      throw std::runtime_error("from on_change");
    }
    reloader.reset();
    destroyed.set_value();
  };
  reloader =
      Reloader::open(client,
                     {.prefix = "config/orders", .bind = bind_mode, .on_change = on_change, .adoption = {{.id = "a"}}})
          .or_throw();
  opened.set_value();
  releases.publish(mode("two"));
  EXPECT_TRUE(reports(releases, "a", 2));
  releases.publish(mode("three"));
  destroyed.get_future().wait();
  EXPECT_TRUE(testing::keys_become(client, releases.keys().instances(), 0));
}

TEST(ConfigAdoptionOptions, AreValidated) {
  const Client client =
      Client::open({.endpoints = {"127.0.0.1:" + std::to_string(testing::reserve_port())}}).or_throw();
  const auto refusal = [&](std::string prefix, AdoptionOptions adoption) {
    const auto opened = Reloader::open(client, {.prefix = std::move(prefix), .bind = bind_mode, .adoption = adoption});
    return !opened && opened.error().code == Code::kInvalidArgument ? opened.error().message : "not refused";
  };
  EXPECT_THAT(refusal(kPrefix, {.id = "a\nb"}), HasSubstr("the id"));
  EXPECT_THAT(refusal(kPrefix, {.id = std::string(129, 'a')}), HasSubstr("at most 128 bytes"));
  EXPECT_THAT(refusal(kPrefix, {.labels = {{"", "a"}}}), HasSubstr("empty name"));
  EXPECT_THAT(refusal(kPrefix, {.labels = {{"a", "\xff"}}}), HasSubstr("the label value"));
  EXPECT_THAT(refusal(kPrefix, {.ttl = 0s}), HasSubstr("ttl"));
}

TEST(ConfigAdoptionPermissions, AReportKeepsItsLeaseWhileTheLoginIsRefused) {
  const testing::AuthServer secured(testing::built_server());
  testing::add_user(secured.root, "app", {{AuthAccess::kReadWrite, AuthRange::prefix("/")}});
  const Client client = Client::open(secured.options("app")).or_throw();
  const auto reporter =
      std::make_shared<internal::AdoptionReporter>(internal::Access::handle(client)->core(), "app/", "id", 600s, [] {});
  const auto stored = [&] {
    return secured.root.get(internal::releases::Keys("app/").instance("id")).or_throw().value_or(KeyValue());
  };
  reporter->set("1");
  EXPECT_TRUE(soon([&] { return stored().value == "1"; }));
  const LeaseId lease = stored().lease;
  secured.admin.change_password("app", "new").or_throw();
  reporter->set("2");
  EXPECT_TRUE(soon([&] { return reporter->standing() == internal::AdoptionReporter::Standing::kInterrupted; }));
  secured.admin.change_password("app", "app-password").or_throw();
  EXPECT_TRUE(soon([&] { return stored().value == "2"; }));
  EXPECT_EQ(stored().lease, lease);
  reporter->end();
}

TEST(ConfigAdoptionPermissions, AnInstanceThatCannotReportReloadsButTakesNoCanary) {
  const testing::AuthServer auth;
  ReleaseWriter releases(auth.root, kPrefix);
  releases.publish(mode("one"));
  releases.start_canary(mode("two"));
  const AuthPermission live{.access = AuthAccess::kRead, .range = AuthRange::prefix(kPrefix)};
  const AuthPermission data{.access = AuthAccess::kRead, .range = AuthRange::prefix(releases.keys().base())};
  const AuthPermission report{.access = AuthAccess::kWrite, .range = AuthRange::prefix(releases.keys().instances())};
  testing::add_user(auth.root, "blind", {live});
  testing::add_user(auth.root, "mute", {live, data});
  const auto connect = [&](const std::string& user, const LogCounter& explained, const LogCounter& all) {
    ClientOptions options = auth.options(user);
    options.log = [explained = explained.sink(), all = all.sink()](const LogLine& line) {
      explained(line);
      if (line.level != LogLevel::kInfo) all(line);
    };
    return Client::open(options).or_throw();
  };
  const LogCounter warnings("");
  const LogCounter unreadable("no permission to read the release data below /config-releases/v1/config/orders/#");
  const LogCounter unwritable("grant read and write permission for /config-releases/v1/config/orders/#instance/");
  const Instance blind(connect("blind", unreadable, warnings), {.id = "blind"});
  const Instance mute(connect("mute", unwritable, warnings), {.id = "mute"});
  EXPECT_EQ(blind.value(), "one");
  EXPECT_EQ(mute.value(), "one");
  releases.promote();
  EXPECT_TRUE(blind.reaches("two") && mute.reaches("two"));
  EXPECT_EQ(blind->release(), RunningRelease{});
  EXPECT_TRUE(soon([&] { return mute->release() == RunningRelease{.number = 2}; }));

  releases.start_canary(mode("three"));
  auth.admin.grant_permission("blind", data).or_throw();
  EXPECT_TRUE(soon([&] { return warnings.count() == 3; }));  // now "blind" cannot report either
  for (const char* role : {"blind", "mute"}) auth.admin.grant_permission(role, report).or_throw();
  EXPECT_TRUE(reports(releases, "blind", 3));
  EXPECT_TRUE(reports(releases, "mute", 3));
  EXPECT_EQ(unreadable.count(), 1);
  EXPECT_EQ(unwritable.count(), 1);
  EXPECT_EQ(warnings.count(), 3);
}

// No key changes when the permission is granted, and no watch has ended for the lack of it.
TEST(ConfigAdoptionPermissions, AnInstanceTakesTheCanaryOnceItMayReadIt) {
  const testing::AuthServer auth;
  ReleaseWriter releases(auth.root, kPrefix);
  releases.publish(mode("one"));
  releases.start_canary(mode("two"));
  testing::add_user(auth.root, "app",
                    {{.access = AuthAccess::kRead, .range = AuthRange::prefix(kPrefix)},
                     {.access = AuthAccess::kRead, .range = AuthRange::prefix(releases.keys().state())},
                     {.access = AuthAccess::kReadWrite, .range = AuthRange::prefix(releases.keys().instances())}});
  const Instance instance(Client::open(auth.options("app")).or_throw(), {.id = "app"});
  EXPECT_EQ(instance.value(), "one");
  auth.admin.grant_permission("app", {.access = AuthAccess::kRead, .range = AuthRange::prefix(releases.keys().base())})
      .or_throw();
  EXPECT_TRUE(reports(releases, "app", 2));
}

TEST(ConfigAdoptionPermissions, AnInstanceWithoutTheReleaseDataWaitsForChangesToSettle) {
  const testing::AuthServer auth;
  (void)auth.root.put(kModeKey, "first").or_throw();
  testing::add_user(auth.root, "blind", {{.access = AuthAccess::kRead, .range = AuthRange::prefix(kPrefix)}});
  const auto reloader =
      Reloader::open(Client::open(auth.options("blind")).or_throw(), {.prefix = kPrefix,
                                                                      .bind = bind_mode,
                                                                      .call = {.timeout = 30s},
                                                                      .settle = 60s,
                                                                      .adoption = AdoptionOptions{.id = "blind"}})
          .or_throw();
  (void)auth.root.put(kModeKey, "unsettled").or_throw();
  // The denied read is repeated several times meanwhile.
  const auto changed = [&] { return reloader.snapshot()->value != "first" || reloader.staleness() > 1h; };
  EXPECT_FALSE(testing::eventually(changed, 1500ms));
}

}  // namespace
}  // namespace conclave::adoption_test
