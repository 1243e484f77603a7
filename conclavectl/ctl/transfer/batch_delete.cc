#include "ctl/transfer/batch_delete.h"

#include <optional>
#include <string>

#include "conclave/range_pager.h"
#include "conclave/text.h"
#include "ctl/output/failure.h"
#include "ctl/output/progress.h"
#include "ctl/output/text.h"

namespace ctl {

conclave::DeleteResult delete_in_batches(const conclave::Client& client, const conclave::Op::Delete& range,
                                         std::int64_t batch_keys, const std::stop_token& stop, Deletion& done) {
  const std::string end = range.options.prefix ? conclave::prefix_end(range.key) : range.options.range_end;
  std::string next = range.key;
  conclave::RangePager pager(client, {.key = next, .range_end = end, .keys_only = true, .call = {.stop = stop}},
                             conclave::PageRevision::kLatest);
  conclave::DeleteResult total;
  std::optional<std::int64_t> initial_keys;
  try {
    Progress progress("Deleting", "keys");
    for (std::int64_t planned = batch_keys;; planned += batch_keys) {
      const conclave::RangeResult batch = pager.next({.limit = batch_keys}).or_throw();
      if (!initial_keys) initial_keys = batch.count;
      // The initial count limits the number of batches, so that a concurrent writer cannot keep this running.
      const bool last = pager.done() || planned >= *initial_keys;
      std::string batch_end = last ? end : pager.position();
      // Under --key-prefix a key can be empty, and its successor would mean "no end".
      if (!last && batch_end.size() == 1) batch_end += '\0';
      // Not stoppable, so that the reported count is exact after a signal.
      const conclave::DeleteResult deleted = client.del(next, {.range_end = batch_end}).or_throw();
      total.deleted += deleted.deleted;
      total.revision = deleted.revision;
      if (deleted.deleted > 0) done.last = number(deleted.revision);
      if (done.first == 0) done.first = done.last;
      if (last) return total;
      next = batch_end;
      progress.update(static_cast<std::uint64_t>(total.deleted), static_cast<std::uint64_t>(*initial_keys));
    }
  } catch (const conclave::Exception& failed) {
    if (initial_keys) {
      print_diagnostic("Deleted " + std::to_string(total.deleted) + " of " + std::to_string(*initial_keys) +
                       " keys. Repeat the command to delete the rest.");
    }
    // That exit code would promise that nothing was changed.
    if (total.deleted > 0 && exit_code(failed.error()) == Exit::kBadConnection)
      throw Failure(Exit::kError, describe(failed.error()));
    throw;
  }
}

}  // namespace ctl
