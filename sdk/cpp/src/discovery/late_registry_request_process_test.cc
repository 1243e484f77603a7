// Writes of a registry that are applied after their registration has ended.
#include <gtest/gtest.h>

#include "support/lost_response.h"
#include "support/test_wait.h"

namespace conclave::late_registry_request_test {
namespace {

using namespace std::chrono_literals;
using testing::kDeleteOperation;
using testing::kPutOperation;

class LateRegistryRequest : public testing::LostResponse {
 protected:
  Registration add(const std::string& id) {
    auto added = registry.add({.service = "pay", .id = id, .address = "127.0.0.1", .port = 80}).or_throw();
    added.wait_ready({.timeout = kCallTimeout}).or_throw();
    return added;
  }
  KeyValue record(const std::string& id) const {
    return root.get("/services/pay/" + id).or_throw().value_or(KeyValue{});
  }

  Registry registry{through_proxy("service", {may(AuthAccess::kReadWrite, "/service")}), {.ttl = kTtl}};
};

using LateRegistryRequestInFallback = testing::InFallback<LateRegistryRequest>;

TEST_F(LateRegistryRequestInFallback, ADeregisteredInstanceIsRemovedAgain) {
  const Registration kept = add("kept");
  const KeyValue before = record("kept");
  auto late = delay_request_with(kPutOperation);
  add("gone").close().or_throw();
  const Revision removed = root.range({.key = "any"}).or_throw().revision;
  late.get()();

  ASSERT_TRUE(testing::eventually([&] { return record("gone").version == 0; }));
  const auto last = root.get("/services/pay/gone", {.revision = Revision{number(removed) + 2}}).or_throw();
  EXPECT_NE(last.value_or(KeyValue{}).value.find(R"("draining":true)"), std::string::npos);
  EXPECT_EQ(record("kept").mod_revision, before.mod_revision);
  EXPECT_EQ(kept.state(), RegistrationState::kRegistered);
}

TEST_F(LateRegistryRequest, TheNextRegistrationOfAnIdKeepsItsRecord) {
  for (const char* operation : {kPutOperation, kDeleteOperation}) {  // the draining mark, and the deletion
    lose_response_to(kPutOperation);                                 // so that the ended registration is guarded
    Registration first = add("a");
    auto late = delay_request_with(operation);
    first.close().or_throw();
    Registration next = add("a");
    const KeyValue before = record("a");
    late.get()();
    EXPECT_TRUE(testing::eventually([&] { return record("a").value == before.value; })) << operation;
    next.close().or_throw();
  }
}

}  // namespace
}  // namespace conclave::late_registry_request_test
