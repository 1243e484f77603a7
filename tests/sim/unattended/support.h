// Shared by the tests of alarms, hash checks and backups.
#pragma once

#include "member/data/generation.h"
#include "sim/scenario.h"

namespace sim {

inline conclavepb::Entry alarm_command(etcdserverpb::AlarmRequest::AlarmAction action, uint64_t member,
                                       etcdserverpb::AlarmType kind) {
  conclavepb::Entry entry;
  entry.mutable_alarm()->set_action(action);
  entry.mutable_alarm()->set_memberid(member);
  entry.mutable_alarm()->set_alarm(kind);
  return entry;
}

inline bool has_alarm(Scenario& scenario, size_t node, uint64_t member, etcdserverpb::AlarmType kind) {
  return scenario.cluster.is_up(node) && apply::contains(scenario.member(node).alarms(), member, kind);
}

inline void remove_member(Scenario& scenario, size_t through, uint64_t id) {
  conclavepb::MembershipChange change;
  change.set_kind(conclavepb::MembershipChange::REMOVE);
  change.set_id(id);
  const auto done = scenario.change(through, change);
  ASSERT_TRUE(scenario.until([&] { return done->has_value(); }));
  ASSERT_TRUE(**done) << (*done)->error().message;
}

inline void start_and_wait(Scenario& scenario, size_t node) {
  scenario.start(node);
  ASSERT_TRUE(scenario.until([&] { return scenario.cluster.is_up(node); }));
}

// Restarts the member with another value in the row of this revision. Checksums and the content hash do not show it.
inline void alter_row(Scenario& scenario, size_t node, int64_t revision) {
  ASSERT_TRUE(scenario.await_equal());
  scenario.invariants.expect_divergence();
  scenario.stop(node);
  {
    const auto options = member::store_options(scenario.cluster.node(node).options, member::Generation());
    const auto store = store::Store::open(scenario.disk(node), options, std::nullopt).value();
    const auto txn = store->begin().value();
    const auto found = txn->row(mvcc::row_id({revision, 0})).value();
    ASSERT_TRUE(found);
    const store::Row row = found.value_or(store::Row());
    ASSERT_TRUE(txn->delete_row(row.id));
    ASSERT_TRUE(txn->put_row({row.id, row.key, row.create_revision, row.version, row.lease, "altered"}));
    ASSERT_TRUE(txn->commit());
  }
  start_and_wait(scenario, node);
}

}  // namespace sim
