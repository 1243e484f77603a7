#include "gateway/agent/ownership.h"

#include <gtest/gtest.h>

namespace gateway {
namespace {

constexpr std::int64_t kNowMs = 1'000'000;

// An instance of "web" with the ID "id", which the user "red" registered from its own host.
struct Spec {
  std::string host = "a";
  std::string state = "passing";  // unchecked, beating, expired, passing, failing, silent or "long silent"
  std::string id = "id";
  std::string service = "web";
  std::string user = "red";
  bool permitted = true;
  std::vector<std::string> rivals = {};
  std::vector<std::string> shared_with = {};
  bool replicated = false;
  std::string name = {};  // its address instead of `host`, to which it resolves
};

Holder holder_of(const Spec& spec) {
  Holder holder{.permitted = spec.permitted};
  Definition& held = holder.definition;
  held = {.instance = {.id = spec.id,
                       .service = spec.service,
                       .address = spec.name.empty() ? spec.host : spec.name,
                       .port = 80,
                       .start = kGatewayStart},
          .registered_from = spec.host,
          .registered_by = spec.user,
          .rivals = spec.rivals,
          .shared_with = spec.shared_with,
          .replicated = spec.replicated};
  if (spec.state != "expired") holder.record = {held.instance, conclave::Revision{1}};
  if (spec.state == "beating" || spec.state == "expired") {
    held.checks.ttl = TtlCheck{{.id = "beat"}};
  } else if (spec.state != "unchecked") {
    ActiveCheck& check = held.checks.active.emplace_back();
    if (!spec.name.empty()) check.addresses = {spec.host};
    check.responds = !spec.state.ends_with("silent");
    if (spec.state != "passing") check.failing_since_ms = kNowMs - (spec.state == "silent" ? 299'999 : 300'000);
  }
  return holder;
}

std::string memory_of(const Definition& definition) {
  std::string text;
  for (const std::string& host : definition.rivals) text += " rival:" + host;
  for (const std::string& user : definition.shared_with) text += " shares:" + user;
  return text + (definition.scoped ? " scoped" : "") + (definition.replicated ? " replicated" : "");
}

// Holders are named by their hosts.
std::string describe(const Decision& decision) {
  constexpr const char* kNames[] = {"granted", "qualified", "unknown", "ambiguous", "taken", "rival", "other replica"};
  std::string text = kNames[static_cast<int>(decision.verdict)];
  if (decision.holder != nullptr) text += " " + decision.holder->definition.registered_from;
  text += memory_of(decision.instance);
  for (const Holder* holder : decision.replaced) text += "; replaces " + holder->definition.registered_from;
  for (const auto& [holder, marked] : decision.marked) text += "; marks " + marked.registered_from + memory_of(marked);
  return text;
}

struct OwnershipRow {
  Intent intent;
  Spec caller;
  std::vector<Spec> holders;
  std::string expected;
  std::string service_parameter = {};
  bool has_held_id = false;
};

TEST(Ownership, DecidesEachRow) {
  using enum Intent;
  const Spec blue{.host = "b", .state = "beating", .service = "shop", .user = "blue"};
  const Spec replica{.host = "b", .id = "id@b"};
  const std::vector<OwnershipRow> rows = {
      // A free ID, and a restart.
      {kRegister, {}, {}, "granted"},
      {kRegister, {}, {{.rivals = {"c"}}}, "granted rival:c"},
      {kRegister, {"a", "beating", "new"}, {{"a", "beating"}}, "granted; replaces a"},
      {kRegister, {.name = "new"}, {{.name = "old"}}, "granted rival:old; replaces a"},
      {kRegister,
       {.state = "beating", .name = "10.0.0.7"},
       {{.state = "beating", .name = "127.0.0.1"}},
       "granted rival:127.0.0.1; replaces a"},
      {kRegister, {.name = "new"}, {{}}, "granted; replaces a"},
      {kRegister, {.name = "127.0.0.2"}, {{.name = "old"}}, "taken a; marks a rival:127.0.0.2"},
      {kRegister, {.name = "new"}, {{.host = "b", .name = "old"}}, "qualified b; marks b replicated"},
      // Another host has the ID.
      {kRegister, {"b", "beating"}, {{"a", "beating"}}, "taken a; marks a rival:b"},
      {kRegister, {"b", "beating"}, {{"a", "expired"}}, "granted rival:a; replaces a"},
      {kRegister, {"b", "beating"}, {{"a", "unchecked"}}, "granted rival:a; replaces a"},
      {kRegister, {"b", "beating"}, {{"a", "failing"}}, "taken a; marks a rival:b"},
      {kRegister, {"b", "beating"}, {{"a", "silent"}}, "granted rival:a; replaces a"},
      {kRegister, {"b", "beating"}, {{.state = "unchecked", .permitted = false}}, "taken a"},
      {kRegister, {"b", "beating"}, {{"a", "expired"}, {"c", "beating", "other"}}, "taken c; marks c rival:b"},
      // Replicas with only active checks.
      {kRegister, {"b"}, {{}}, "qualified a; marks a replicated"},
      {kRegister, {"b"}, {{"a", "silent"}}, "qualified a; marks a replicated"},
      {kRegister, {"b"}, {{"a", "failing"}}, "qualified a; marks a replicated"},
      {kRegister, {"b"}, {{"a", "long silent"}}, "granted rival:a; replaces a"},
      {kRegister, {"b"}, {{"a", "beating"}}, "qualified a"},
      {kRegister, {"b"}, {replica}, "qualified"},
      {kRegister, {"c"}, {replica}, "granted replicated"},
      {kRegister, {.service = "shop"}, {{}}, "taken a; marks a"},
      {kRegister, {"c", "beating"}, {{"b", "beating", "id@b"}}, "taken b; marks b rival:c"},
      {kClaim, {"b"}, {{}}, "taken a; marks a rival:b"},
      // Services of different users.
      {kRegister, blue, {{"a", "expired"}}, "granted shares:red scoped; marks a shares:blue"},
      {kRegister, blue, {{.user = "", .permitted = false}}, "granted scoped; marks a shares:blue"},
      {kRegister, {}, {{.host = "b", .id = "id@b", .service = "shop", .user = "blue"}}, "granted"},
      {kRelease, blue, {blue, {}}, "granted shares:red; marks a shares:blue"},
      {kHeartbeat, blue, {{.state = "beating", .shared_with = {"blue"}}}, "unknown"},
      {kHeartbeat, {.user = "blue"}, {{"a", "beating"}, blue}, "granted b"},
      {kChange, {.host = "c", .user = "root"}, {{}, blue}, "ambiguous"},
      {kChange, {.host = "c", .user = "root"}, {{}, blue}, "granted b", "shop"},
      // Requests from another host.
      {kChange, {"c"}, {}, "unknown"},
      {kChange, {.host = "c", .user = "deploy"}, {{}}, "granted a"},
      {kChange, {"c"}, {{}}, "other replica a", "", true},
      {kChange, {.user = "deploy"}, {{}}, "granted a", "", true},
      {kChange, {"c"}, {{.rivals = {"c"}}}, "rival a"},
      {kChange, {"c"}, {{.rivals = {"c"}}}, "rival a", "web"},
      {kHeartbeat, {"c"}, {{.state = "beating", .rivals = {"c"}}}, "rival a"},
      {kRead, {"c"}, {{.rivals = {"c"}}}, "granted a"},
      {kChange, {"b"}, {{}, replica}, "granted b; marks a replicated"},
      {kRead, {"b"}, {{}, replica}, "granted b"},
      {kChange, {"c"}, {{}, replica}, "other replica a"},
      {kChange, {"c"}, {{"a", "silent"}, replica}, "other replica a"},
      {kChange, {"c"}, {{"a", "expired"}, replica}, "other replica a"},
      {kChange, {"c"}, {replica}, "unknown"},
      {kChange, {.host = "c", .id = "id@b"}, {replica}, "granted b"},
      {kChange, {"b"}, {{.replicated = true}}, "other replica a"},
      {kChange, {"b"}, {{.replicated = true}}, "granted a", "web"},
      {kChange, {"b"}, {{.state = "silent", .replicated = true}}, "granted a"},
      {kChange, {"a"}, {{.replicated = true}}, "granted a"},
      {kRemoveCheck, {"b"}, {{}}, "other replica a"},
      {kRemoveCheck, {"b"}, {{"a", "beating"}}, "granted a"},
  };
  for (std::size_t number = 0; number < rows.size(); ++number) {
    const OwnershipRow& row = rows[number];
    std::vector<Holder> holders(row.holders.size());
    std::ranges::transform(row.holders, holders.begin(), holder_of);
    const bool by_check = row.intent == kHeartbeat || row.intent == kRemoveCheck;
    const IdRequest request{row.intent,
                            {row.caller.host, row.caller.user, row.service_parameter, row.has_held_id},
                            by_check ? "beat" : row.caller.id,
                            holder_of(row.caller).definition,
                            kNowMs};
    EXPECT_EQ(describe(decide(request, holders)), row.expected) << "row " << number;
  }
}

}  // namespace
}  // namespace gateway
