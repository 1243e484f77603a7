#include <gtest/gtest.h>

#include <chrono>
#include <string>
#include <vector>

#include "conclave/cluster_admin.h"
#include "conclave/lease.h"
#include "support/test_server.h"
#include "support/test_wait.h"

namespace conclave::lease_test {
namespace {

using namespace std::chrono_literals;

class PlainLease : public ::testing::Test {
 protected:
  std::size_t lease_count() const { return ClusterAdmin(client).leases().or_throw().size(); }

  testing::TestServer server;
  const Client client = server.client();
};

TEST_F(PlainLease, IsGrantedRenewedInspectedAndRevoked) {
  const Client scoped = Client::open({.endpoints = {server.endpoint()}, .key_prefix = "app/"}).or_throw();
  const Lease lease = grant_lease(scoped, 600s).or_throw();
  EXPECT_EQ(lease.ttl, 600s);
  for (const char* key : {"b", "a"}) (void)scoped.put(key, "v", {.lease = lease.id}).or_throw();
  (void)client.put("outside", "v", {.lease = lease.id}).or_throw();
  EXPECT_TRUE(testing::eventually([&] { return lease_time_to_live(scoped, lease.id).or_throw().remaining < 599s; }));
  EXPECT_EQ(keep_lease_alive(scoped, lease.id).or_throw(), 600s);

  const LeaseInfo info = lease_time_to_live(scoped, lease.id, {.keys = true}).or_throw();
  EXPECT_EQ(info.ttl, 600s);
  EXPECT_TRUE(info.remaining > 500s && info.remaining <= 600s);
  EXPECT_EQ(info.keys, (std::vector<std::string>{"a", "b"}));
  EXPECT_TRUE(lease_time_to_live(scoped, lease.id).or_throw().keys.empty());

  revoke_lease(scoped, lease.id).or_throw();
  EXPECT_FALSE(scoped.get("a").or_throw());
  EXPECT_EQ(revoke_lease(scoped, lease.id).error().code, Code::kNotFound);
  EXPECT_EQ(keep_lease_alive(scoped, lease.id).error().code, Code::kNotFound);
  EXPECT_EQ(lease_time_to_live(scoped, LeaseId{0x2a}).error().message,
            "cannot look up lease 2a: it has expired, was revoked or never existed");
}

TEST_F(PlainLease, AcceptsEtcdsRangeOfTtls) {
  for (const auto ttl : {0s, -1s, 9'000'000'001s})
    EXPECT_EQ(grant_lease(client, ttl).error().code, Code::kInvalidArgument);
  EXPECT_EQ(grant_lease(client, 9'000'000'000s).or_throw().ttl, 9'000'000'000s);
}

TEST_F(PlainLease, ExpiresAKeyPutWithATtl) {
  (void)client.put("k", "old").or_throw();
  const auto stored = put_with_ttl(client, "k", "new", 2s, {.prev_kv = true}).or_throw();
  EXPECT_EQ(stored.previous.value_or(KeyValue{}).value, "old");
  const KeyValue kv = client.get("k", {.revision = stored.revision}).or_throw().value_or(KeyValue{});
  EXPECT_EQ(kv.value, "new");
  EXPECT_EQ(kv.lease, stored.lease.id);
  EXPECT_TRUE(testing::keys_become(client, "k", 0));
}

TEST_F(PlainLease, IsNotLeakedByAFailedPut) {
  (void)put_with_ttl(client, "kept", "v", 600s).or_throw();
  EXPECT_FALSE(put_with_ttl(client, "", "v", 600s));
  EXPECT_FALSE(put_with_ttl(client, "missing", "", 600s, {.ignore_value = true}));
  EXPECT_FALSE(put_with_ttl(client, "large", std::string(1'700'000, 'x'), 600s));
  EXPECT_EQ(put_with_ttl(client, "k", "v", 600s, {.lease = LeaseId{1}}).error().code, Code::kInvalidArgument);
  EXPECT_EQ(put_with_ttl(client, "k", "v", 600s, {.ignore_lease = true}).error().code, Code::kInvalidArgument);
  EXPECT_EQ(lease_count(), 1u);
}

}  // namespace
}  // namespace conclave::lease_test
