// Steps of recipes that find out what happened when a response is lost.
#pragma once

#include <functional>
#include <string>
#include <vector>

#include "client/calls/kv_tasks.h"
#include "client/core.h"
#include "conclave/watch.h"
#include "watch/watch_reader.h"

namespace conclave::inline v1::internal {

// Returns the next batch, or a gap after a minute without one. A restore that the client cannot detect may hide the
// awaited change from the watch, so a recipe that waits must read its keys again from time to time.
Task<Result<WatchBatch>> next_or_gap(WatchReader& watch, Limit limit);

// Waits for the first change from `options.from` on, or for a gap, after which the keys must be read again.
Task<Result<WatchBatch>> next_change(Core& core, WatchOptions options, Limit limit);

// Searches the history from `options.from` for a batch that `wanted` accepts; null accepts any. For changes that have
// already happened.
Task<Result<WatchBatch>> find_change(Core& core, WatchOptions options, Limit limit,
                                     std::function<bool(const WatchBatch&)> wanted);

// The error of a write whose outcome could not be determined, because of `cause`.
Error unresolved(Error cause);

// A transaction that is applied exactly once or not at all. It requires one key to be as it was seen, and changes that
// key. To tell its own success from another client's after a lost response, it stores a random receipt in a second key.
struct Change {
  std::string key;
  Revision modified{};             // of `key` as it was seen; zero: it did not exist
  Revision seen{};                 // the revision of that read
  std::string receipt;             // the key of the receipts; may be `key` itself
  std::vector<Compare> when = {};  // further conditions
  std::vector<Op> then = {};       // changes `key`
  std::vector<Op> otherwise = {};  // reads what the next attempt needs
};

struct Changed {
  bool done = false;
  TxnResult result;  // if not done, it starts with the results of `otherwise`
};

Task<Result<Changed>> change_once(Core& core, const Change& change, Limit limit);

}  // namespace conclave::inline v1::internal
