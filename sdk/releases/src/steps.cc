#include "steps.h"

#include <pwd.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <set>
#include <utility>
#include <vector>

#include "client/core.h"
#include "client/login.h"
#include "document/text.h"
#include "runtime/host.h"

namespace conclave::inline v1::internal::releases {
namespace {

// Servers allow 128 operations. A release also writes three records, and retention deletes up to six ranges. Nested
// transactions would allow more, but etcd 3.4 does not check permissions inside them.
static_assert(kReleaseChangesMax + 3 + 6 <= 128);

std::vector<Op> live_key_operations(const Store& store, const Snapshot& snapshot, const Values& values) {
  std::vector<Op> operations;
  for (const auto& [name, value] : values) {
    const auto live = snapshot.values.find(name);
    if (live == snapshot.values.end() || live->second != value || snapshot.leased.contains(name))
      operations.push_back(op::put(store.prefix() + name, value));
  }
  for (const auto& live : snapshot.values) {
    if (!values.contains(live.first)) operations.push_back(op::del(store.prefix() + live.first));
  }
  return operations;
}

}  // namespace

void require_settings(Txn& txn, const Store& store, const Snapshot& snapshot) {
  txn.when(compare::mod_revision(store.keys().state()) == snapshot.state.modified,
           compare::mod_revision(store.keys().schema()) == snapshot.schema_modified);
}

Status check_live_key_count(const Store& store, const Snapshot& snapshot) {
  if (snapshot.values.size() <= kReleaseKeysMax) return {};
  return store.refuse(Code::kFailedPrecondition, "the prefix has " + std::to_string(snapshot.values.size()) +
                                                     " keys, but the limit is " + std::to_string(kReleaseKeysMax) +
                                                     "; delete some directly, or use a longer prefix");
}

void require_live_keys(Txn& txn, const Store& store, const Snapshot& snapshot) {
  txn.when(compare::mod_revision(store.prefix()).all_with_prefix() < number(snapshot.revision) + 1);
  // A compare over a range does not see deletions.
  for (const auto& value : snapshot.values) txn.when(compare::exists(store.prefix() + value.first));
}

std::optional<ConfigProblem> change_count_problem(const Store& store, const Snapshot& snapshot, const Values& values) {
  const std::size_t count = live_key_operations(store, snapshot, values).size();
  if (count <= kReleaseChangesMax) return std::nullopt;
  return ConfigProblem{.message = "the release would add, change or remove " + std::to_string(count) +
                                  " keys; the limit is " + std::to_string(kReleaseChangesMax) +
                                  ", so remove some in a release of their own first"};
}

void write_live_keys(Txn& txn, const Store& store, const Snapshot& snapshot, const Values& values) {
  for (Op& operation : live_key_operations(store, snapshot, values)) txn.then(std::move(operation));
}

void write_state(Txn& txn, const Store& store, const StateRecord& state) {
  const Keys& keys = store.keys();
  txn.then(op::put(keys.state(), encode(state)));
  // The canary is always the newest release, so it is among the last `keep`.
  const std::int64_t oldest_recent = state.last - state.keep + 1;
  std::int64_t from = 1;
  for (const std::int64_t retained : std::set{state.previous, state.live, oldest_recent}) {
    if (retained > oldest_recent) break;
    if (from < retained) {
      txn.then(op::del(keys.release(from), {.range_end = keys.release(retained)}),
               op::del(keys.content(from), {.range_end = keys.content(retained)}));
    }
    from = std::max(from, retained + 1);
  }
}

void make_live(StateRecord& state, std::int64_t number, const std::string& digest) {
  state.previous = std::exchange(state.live, number);
  state.digest = digest;
  state.canary.reset();
}

Step state_step(const Store& store, const StoredState& before, const StateRecord& after) {
  Step step{.witness = store.keys().state(), .judge = [after](const StateRecord& now, const std::optional<KeyValue>&) {
              return now == after ? Verdict::kWritten : Verdict::kUnknown;
            }};
  step.txn.when(compare::mod_revision(store.keys().state()) == before.modified);
  write_state(step.txn, store, after);
  return step;
}

Step ending_step(const Store& store, std::int64_t number, bool aborts) {
  return {.witness = store.keys().release(number),
          .judge =
              [number, aborts](const StoredState& now, const std::optional<KeyValue>& stored) {
                if (now.canary && now.canary->number == number) return Verdict::kNotWritten;
                const auto record = decode_release(stored ? stored->value : "");
                if (!record) return Verdict::kUnknown;
                return record->aborted.has_value() == aborts ? Verdict::kWritten : Verdict::kNotWritten;
              },
          .aborts = aborts};
}

std::string default_author(const Client& client) {
  if (const Login* login = Access::core(client).login()) return config::printable(login->user(), 200);
  std::array<char, 4096> buffer{};
  passwd entry{};
  passwd* found = nullptr;
  getpwuid_r(geteuid(), &entry, buffer.data(), buffer.size(), &found);
  const std::string user = found != nullptr ? found->pw_name : "uid " + std::to_string(geteuid());
  const std::string host = host_name();
  return config::printable(host.empty() ? user : user + "@" + host, 200);
}

}  // namespace conclave::inline v1::internal::releases
