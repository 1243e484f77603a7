// Calls of recipes that have no session: they may wait without limit, so no single attempt does, and they find out what
// happened when an answer is lost.
#pragma once

#include <functional>
#include <stop_token>
#include <string>
#include <vector>

#include "client/core.h"
#include "conclave/watch.h"
#include "runtime/clock.h"

namespace conclave::inline v1::internal {

Result<RangeResult> read_range(Core& core, const RangeOptions& options, TimePoint deadline,
                               const std::stop_token& stop);
// Of the key, or what begins with it: the first change after `from`, or a gap, after which it is time to look again.
Result<WatchBatch> next_change(const Client& client, WatchOptions options, TimePoint deadline,
                               const std::stop_token& stop);

// Searches the history from `options.from` for a batch that `wanted` accepts. For changes that have already happened.
Result<WatchBatch> find_change(Core& core, WatchOptions options, TimePoint deadline, const std::stop_token& stop,
                               const std::function<bool(const WatchBatch&)>& wanted);
// The error of a write whose outcome could not be determined, because of `cause`.
Error unresolved(Error cause);

struct Committed {
  TxnResult result;
  bool uncertain = false;  // an earlier attempt may have taken effect too
};
// `txn` may run twice without harm.
Result<Committed> commit_repeatable(Core& core, const Txn& txn, TimePoint deadline, const std::stop_token& stop);

// A transaction that happens exactly once or not at all. It asks that one key is still as it was seen, and changes it,
// so that it cannot happen twice. To tell its own success from somebody else's after a lost answer, it leaves a
// receipt, a random number, in a key next to it.
struct Change {
  std::string key;                 // that one
  Revision modified{};             // as it was seen; zero: it did not exist
  Revision seen{};                 // the revision of the answer that said so
  std::string receipt;             // the key of the receipts of this name; may be `key` itself
  std::vector<Op> then = {};       // changes `key`
  std::vector<Op> otherwise = {};  // reads what the next attempt needs
};
struct Changed {
  bool done = false;
  TxnResult result;  // not done: the answers to `otherwise`, in their order
};
Result<Changed> change_once(const Client& client, const Change& change, TimePoint deadline,
                            const std::stop_token& stop);

}  // namespace conclave::inline v1::internal
