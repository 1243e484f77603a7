// Proposes the entries of exactly-once writes, and exports the client table's metrics. Any thread.
#pragma once

#include <functional>

#include "apply/applier.h"
#include "base/world.h"
#include "member/runtime/waiters.h"
#include "metrics/registry.h"

namespace member {

class OnceProposer {
 public:
  OnceProposer(const apply::Applier& applier, Random& random, Propose propose, metrics::Registry& metrics);

  // For an entry of apply::kOnceEntryVersion. Calls create_table() first.
  void propose(conclavepb::Entry command, Done done, Wanted wanted);
  // Proposes the entry that creates the client table, unless that exists.
  void create_table(Done done, Wanted wanted = {}) const;
  // For a write that this member has no room to propose. If it has an identity, it may have been applied already, so
  // the state machine decides: `done` gets the stored result, or the number is barred. Unless the write turns out to be
  // a repeat, `refuse` is called with `done`, on any thread.
  void refuse_unless_repeat(const conclavepb::Entry& write, Done done, std::function<void(Done)> refuse) const;

 private:
  const apply::Applier& applier_;
  Random& random_;
  const Propose propose_;
};

}  // namespace member
