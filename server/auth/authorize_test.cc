#include "auth/authorize.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <map>
#include <random>
#include <set>

#include "auth/change.h"
#include "auth/changes_test.h"
#include "auth/errors.h"

namespace auth::test {
namespace {

using authpb::Permission;

class Authorize : public testing::Test, public LeaseKeys {
 protected:
  Authorize() { reset(); }
  void reset() {
    state = *State::parse("");
    for (const AuthChange& step : standard_setup()) must(step);
  }
  void must(const AuthChange& step) {
    auto next = apply_change(state, step);
    ASSERT_TRUE(next) << next.error().message;
    state = *next;
  }
  Code code(const Identity& caller, const Demand& demand) const {
    const Status status = authorize(*state, caller, demand, *this);
    return status ? Code::kOk : status.error().code;
  }
  bool app_may(const Demand& demand) const { return code({"app"}, demand) == Code::kOk; }

  std::optional<Bytes> first_key(int64_t lease, std::string_view from) const override {
    ++lookups;
    const auto at = leases.find(lease);
    if (at == leases.end()) return std::nullopt;
    const auto key = at->second.lower_bound(Bytes(from));
    return key == at->second.end() ? std::nullopt : std::optional(*key);
  }
  std::vector<int64_t> ids() const override {
    std::vector<int64_t> all;
    all.reserve(leases.size());
    for (const auto& [id, keys] : leases) all.push_back(id);
    return all;
  }

  StatePtr state;
  std::map<int64_t, std::set<Bytes>> leases;
  mutable int lookups = 0;
};

struct Range {
  Bytes key;
  Bytes end;
  bool contains(const Bytes& other) const {
    return end.empty() ? other == key : other >= key && (end == Bytes(1, '\0') || other < end);
  }
};

TEST_F(Authorize, ARangeIsPermittedExactlyIfEachOfItsKeysIs) {
  // Every interval that the bounds can form contains one of the probes.
  const std::vector<Bytes> bounds = {"k", Bytes("k\0", 2), "ka", "l", "m", Bytes("m\0", 2), "n"};
  std::vector<Bytes> probes = bounds;
  for (const Bytes& bound : bounds) probes.push_back(bound + '\0');
  std::mt19937 random(17);  // NOLINT(cert-msc51-cpp): seeded, so that a failure repeats
  const auto some_range = [&]() -> Range {
    const size_t first = random() % bounds.size();
    const size_t last = first + random() % (bounds.size() - first + 1);
    return {bounds[first], last == first ? "" : last == bounds.size() ? Bytes(1, '\0') : bounds[last]};
  };
  int permitted = 0;
  for (int round = 0; round < 300; ++round) {
    reset();
    std::vector<Range> readable;
    for (const char* role : {"one", "two"}) {
      must(change(AuthChange::ADD_ROLE, "", role));
      must(change(AuthChange::GRANT_ROLE, "app", role));
      const Range writable = some_range();
      must(permit(role, Permission::WRITE, writable.key, writable.end));
      for (auto grants = random() % 3; grants > 0; --grants) {
        const Range& range = readable.emplace_back(some_range());
        must(permit(role, Permission::READ, range.key, range.end));
      }
    }
    state = *State::parse(state->stored().SerializeAsString());
    for (int query = 0; query < 20; ++query) {
      const Range wanted = some_range();
      const bool expected = std::ranges::all_of(probes, [&](const Bytes& key) {
        return !wanted.contains(key) || std::ranges::any_of(readable, [&](const Range& r) { return r.contains(key); });
      });
      ASSERT_EQ(app_may(on_keys(Access::kRead, wanted.key, wanted.end)), expected)
          << testing::PrintToString(std::pair(wanted.key, wanted.end)) << state->stored().ShortDebugString();
      permitted += expected ? 1 : 0;
    }
  }
  EXPECT_THAT(permitted, testing::AllOf(testing::Gt(1000), testing::Lt(5000)));
}

TEST_F(Authorize, ChecksEveryPartOfANestedTransaction) {
  must(permit("app", Permission::WRITE, "drop"));
  leases[7] = {"other"};
  const auto nested = [this](const std::function<void(etcdserverpb::TxnRequest&)>& fill) {
    etcdserverpb::TxnRequest txn;
    fill(*txn.add_failure()->mutable_request_txn()->add_success()->mutable_request_txn());
    return app_may(demand_of(txn));
  };
  for (const bool prev_kv : {false, true}) {
    EXPECT_NE(prev_kv, nested([&](auto& txn) {
                auto& put = *txn.add_failure()->mutable_request_put();
                put.set_key("drop");
                put.set_prev_kv(prev_kv);
              }));
    EXPECT_NE(prev_kv, nested([&](auto& txn) {
                auto& erase = *txn.add_success()->mutable_request_delete_range();
                erase.set_key("drop");
                erase.set_prev_kv(prev_kv);
              }));
  }
  EXPECT_TRUE(nested([](auto& txn) { txn.add_compare()->set_key("app/a"); }));
  EXPECT_FALSE(nested([](auto& txn) { txn.add_compare()->set_key("drop"); }));
  EXPECT_FALSE(nested([](auto& txn) { txn.add_success()->mutable_request_range()->set_key("drop"); }));
  EXPECT_FALSE(nested([](auto& txn) {
    auto& put = *txn.add_success()->mutable_request_put();
    put.set_key("app/a");
    put.set_lease(7);
  }));
}

TEST_F(Authorize, ALeaseNeedsAccessToAllOfItsKeysWithoutVisitingEach) {
  for (int i = 0; i < 1000; ++i) leases[1].insert("app/" + std::to_string(i));
  EXPECT_TRUE(app_may(on_lease(Access::kWrite, 1)));
  EXPECT_EQ(lookups, 2);
  const Demand list{.level = Demand::Level::kUser, .read_all_leases = true};
  EXPECT_TRUE(app_may(list));
  leases[1].insert("app0");
  EXPECT_FALSE(app_may(on_lease(Access::kWrite, 1)));
  EXPECT_FALSE(app_may(list));
}

TEST_F(Authorize, ATokenEndsOnlyWithItsOwnCredentials) {
  Identity token{"app", state->revision()};
  must(change(AuthChange::ADD_USER, "other"));
  must(change(AuthChange::CHANGE_PASSWORD, "other"));
  must(permit("app", Permission::READ, "more"));
  EXPECT_EQ(code(token, on_keys(Access::kRead, "more", "")), Code::kOk);
  EXPECT_EQ(code({"app", state->revision() + 1}, any_user()), Code::kUnauthenticated);
  const std::vector<std::vector<AuthChange>> endings = {
      {change(AuthChange::CHANGE_PASSWORD, "app")},
      {change(AuthChange::DELETE_USER, "app"), change(AuthChange::ADD_USER, "app")},
      {change(AuthChange::DISABLE), change(AuthChange::ENABLE)}};
  for (const auto& steps : endings) {
    for (const AuthChange& step : steps) must(step);
    EXPECT_EQ(code(token, any_user()), Code::kUnauthenticated);
    EXPECT_TRUE(app_may(any_user())) << "a certificate stays valid";
    token.revision = state->revision();
    EXPECT_EQ(code(token, any_user()), Code::kOk);
  }
}

TEST_F(Authorize, ACommandWithoutARuleNeedsTheRootRole) {
  const Demand demand = demand_of(conclavepb::Entry());
  EXPECT_EQ(code({}, demand), Code::kInvalidArgument);
  EXPECT_EQ(code({"app"}, demand), Code::kPermissionDenied);
  EXPECT_EQ(code({"nobody"}, any_user()), Code::kPermissionDenied);
  EXPECT_EQ(code({"root"}, demand), Code::kOk);
}

TEST_F(Authorize, AFullStateRefusesAdditionsOnly) {
  must(permit("app", Permission::READ, Bytes(kStateBytesMax - 200, 'k')));
  const auto refused = apply_change(state, change(AuthChange::ADD_ROLE, "", std::string(200, 'r')));
  ASSERT_FALSE(refused);
  EXPECT_THAT(refused.error().message, testing::HasSubstr("4 MiB"));
  must(change(AuthChange::DELETE_ROLE, "", "app"));
  EXPECT_EQ(apply_change(state, change(AuthChange::ADD_USER, std::string(kNameBytesMax + 1, 'u'))).error().message,
            kNameTooLong.message);
  EXPECT_TRUE(state->user("app")->roles().empty());
}

}  // namespace
}  // namespace auth::test
