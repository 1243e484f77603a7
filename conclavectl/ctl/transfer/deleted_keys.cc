#include "ctl/transfer/deleted_keys.h"

#include <algorithm>
#include <map>

#include "conclave/range_pager.h"
#include "ctl/backup/job_record.h"
#include "ctl/cli/context.h"
#include "ctl/output/failure.h"
#include "ctl/transfer/page_size.h"

namespace ctl {
namespace {

constexpr std::size_t kUndeleteMemoryMax = 128 << 20;
constexpr std::size_t kUndeleteEntryBytes = 96;  // in addition to the key

conclave::RangeOptions range_at(conclave::RangeOptions range, std::int64_t revision, bool keys_only) {
  range.revision = conclave::Revision{revision};
  range.keys_only = keys_only;
  return range;
}

// Tests whether keys exist at a revision (0: now), holding one page at a time. Pass the keys in ascending order.
class KeyCursor {
 public:
  KeyCursor(const conclave::Client& client, const conclave::RangeOptions& range, std::int64_t revision)
      : pager_(client, range_at(range, revision, true), conclave::PageRevision::kLatest) {}

  bool contains(const std::string& key) {
    while (!pager_.done() && pager_.position() <= key) page_ = pager_.next().or_throw().kvs;
    return std::ranges::binary_search(page_, key, {}, &conclave::KeyValue::key);
  }

 private:
  conclave::RangePager pager_;
  std::vector<conclave::KeyValue> page_;
};

// A key was deleted in a revision if it exists at the previous one and not at that one. Comparing the two in pages
// needs less memory than the revision's events, so only a span of revisions is replayed.
class DeletedKeys {
 public:
  DeletedKeys(const conclave::Client& client, const conclave::RangeOptions& range, const Deletion& mistake)
      : client_(client),
        range_(range),
        first_(mistake.first),
        last_(mistake.last),
        replay_(client, range, first_ == last_ ? last_ + 1 : first_) {
    if (first_ == last_) parts_[last_] = {range.key, range.range_end};
  }

  void visit(const DeletedKeyVisitor& visitor) {
    std::int64_t now = probe_range(client_, range_, 0);
    probe_range(client_, range_, first_ - 1);
    while (const auto batch = replay_.next(now)) remember(*batch);
    std::uint64_t found = 0;
    PageSize size;
    for (const auto& [revision, keys] : parts_) {
      const conclave::RangeOptions part{.key = keys.first, .range_end = keys.second, .call = range_.call};
      conclave::RangePager before(client_, range_at(part, revision - 1, false));
      KeyCursor after(client_, part, revision);
      KeyCursor current(client_, part, 0);
      while (!before.done()) {
        auto page = size.read_page([&](std::int64_t limit) { return before.next({.limit = limit}); }).or_throw();
        now = number(Context::header().revision);
        while (const auto batch = replay_.next(now, false)) remember(*batch);
        for (conclave::KeyValue& kv : page.kvs) {
          if (range_.call.stop.stop_requested()) throw Failure(Exit::kInterrupted, "interrupted");
          if (after.contains(kv.key)) continue;
          ++found;
          const std::string reason = reason_to_skip(kv, revision, current);
          visitor(kv, revision, reason);
        }
      }
    }
    if (found == 0) {
      throw Failure(Exit::kError,
                    "--rev " + Deletion{first_, last_}.revisions() + " deleted none of these keys; omit it for a list");
    }
  }

 private:
  // After a readable revision, only one that a restore has skipped is reported as compacted. It has no events.
  bool is_skipped(std::int64_t revision) const {
    const auto page = conclave::RangePager(client_, range_at(range_, revision, true)).next({.limit = 1});
    return !page && page.error().code == conclave::Code::kOutOfRange;
  }

  void remember(const conclave::WatchBatch& batch) {
    if (batch.gap) {
      const bool skipped = is_skipped(number(batch.gap->after) + 1);
      probe_range(client_, range_, number(batch.gap->after));  // second, in case a compaction comes in between
      if (skipped) return;
      throw Failure(Exit::kError, batch.gap->reason + "; restore longer prefixes one at a time");
    }
    const Deletion deletion = summarize_deletion(batch);
    const bool mistaken = deletion.last <= last_;
    if (mistaken) {
      parts_[deletion.last] = {deletion.lowest_key, deletion.highest_key + '\0'};
      bytes_ += kUndeleteEntryBytes + deletion.lowest_key.size() + deletion.highest_key.size();
    }
    for (const conclave::Event& event : batch.events) {
      if (mistaken && event.kv.key > highest_key_) continue;  // no earlier part has this key
      if (last_deleted_.insert_or_assign(event.kv.key, deletion.last).second)
        bytes_ += kUndeleteEntryBytes + event.kv.key.size();
    }
    highest_key_ = std::max(highest_key_, deletion.highest_key);
    if (bytes_ > kUndeleteMemoryMax)
      throw Failure(Exit::kError, "too many deletions to keep in memory; restore longer prefixes one at a time");
  }

  std::string reason_to_skip(const conclave::KeyValue& kv, std::int64_t revision, KeyCursor& current) const {
    if (number(kv.lease) != 0) return "leased";
    if (backup::is_job_record(kv)) return "backup record";  // a stale one could let retention delete good backups
    if (current.contains(kv.key)) return "exists";
    const auto again = last_deleted_.find(kv.key);
    return again != last_deleted_.end() && again->second > revision ? "deleted again" : "";
  }

  const conclave::Client client_;
  const conclave::RangeOptions range_;
  const std::int64_t first_;
  const std::int64_t last_;
  DeletionReplay replay_;
  std::map<std::int64_t, std::pair<std::string, std::string>> parts_;  // the key range of each revision to undo
  std::map<std::string, std::int64_t> last_deleted_;                   // for keys that may have been deleted twice
  std::string highest_key_;                                            // of all events so far
  std::size_t bytes_ = 0;                                              // in the two maps
};

}  // namespace

std::int64_t probe_range(const conclave::Client& client, const conclave::RangeOptions& range, std::int64_t revision) {
  return number(conclave::RangePager(client, range_at(range, revision, true)).next({.limit = 1}).or_throw().revision);
}

void for_each_deleted_key(const conclave::Client& client, const conclave::RangeOptions& range, const Deletion& mistake,
                          const DeletedKeyVisitor& visitor) {
  DeletedKeys(client, range, mistake).visit(visitor);
}

}  // namespace ctl
