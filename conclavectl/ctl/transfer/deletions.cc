#include "ctl/transfer/deletions.h"

#include <algorithm>
#include <utility>

#include "ctl/output/failure.h"
#include "ctl/output/text.h"

namespace ctl {
namespace {

constexpr std::chrono::milliseconds kReplayPoll{5};
constexpr std::chrono::milliseconds kReplayProgressAfter{200};
constexpr std::chrono::seconds kReplayNoticeAfter{2};
constexpr std::chrono::seconds kReplayTimeout{120};  // several of the SDK's progress requests

}  // namespace

std::string Deletion::revisions() const {
  return std::to_string(first) + (last == first ? "" : "-" + std::to_string(last));
}

Deletion summarize_deletion(const conclave::WatchBatch& batch) {
  const auto [lowest, highest] = std::minmax_element(batch.events.begin(), batch.events.end(),
                                                     [](const auto& a, const auto& b) { return a.kv.key < b.kv.key; });
  return {number(batch.revision), number(batch.revision), std::ssize(batch.events), lowest->kv.key, highest->kv.key};
}

DeletionReplay::DeletionReplay(const conclave::Client& client, const conclave::RangeOptions& range, std::int64_t from)
    : watch_(
          conclave::Watch::open(
              client, {.key = range.key, .range_end = range.range_end, .from = conclave::Revision{from}, .puts = false})
              .or_throw()),
      stop_(range.call.stop) {}

std::optional<conclave::WatchBatch> DeletionReplay::next(std::int64_t until, bool wait) {
  for (auto waited = kReplayPoll; waited < kReplayTimeout; waited += kReplayPoll) {
    if (number(watch_.synced()) >= until) return std::nullopt;
    auto batch = watch_.next({.timeout = kReplayPoll, .stop = stop_});
    if (batch || batch.error().code != conclave::Code::kDeadlineExceeded) return std::move(batch).or_throw();
    if (!wait) return std::nullopt;
    if (waited >= kReplayProgressAfter) watch_.request_progress();
    if (waited == kReplayNoticeAfter && !std::exchange(announced_, true)) print_diagnostic("Reading the history");
  }
  throw Failure(Exit::kBadConnection,
                "timed out reading the history after revision " + std::to_string(number(watch_.synced())));
}

std::vector<Deletion> list_deletions(DeletionReplay& replay, std::int64_t until, std::int64_t limit) {
  std::vector<Deletion> list;
  Deletion omitted{.first = until};
  std::int64_t batch_keys = 0;  // the size of the batches in list.back(); 0 after a smaller, final one
  while (const auto batch = replay.next(until)) {
    if (const auto& gap = batch->gap) {
      warn("revisions " + Deletion{number(gap->after) + 1, number(gap->resume) - 1}.revisions() +
           " are not listed: " + gap->reason);
      continue;
    }
    const Deletion next = summarize_deletion(*batch);
    const bool follows = next.keys <= batch_keys && next.lowest_key > list.back().highest_key;
    if (follows && (next.keys == batch_keys || list.back().keys > batch_keys)) {
      list.back() = {list.back().first, next.last, list.back().keys + next.keys, list.back().lowest_key,
                     next.highest_key};
      if (next.keys < batch_keys) batch_keys = 0;
      continue;
    }
    batch_keys = next.keys;
    list.push_back(next);
    if (std::ssize(list) <= limit) continue;
    const auto smallest = std::ranges::min_element(list.begin(), list.end() - (limit + 1) / 2, {}, &Deletion::keys);
    omitted = {std::min(omitted.first, smallest->first), std::max(omitted.last, smallest->last),
               omitted.keys + smallest->keys};
    list.erase(smallest);
  }
  if (omitted.keys > 0) {
    warn("the list omits smaller deletions of " + std::to_string(omitted.keys) + " keys in revisions " +
         omitted.revisions() + "; raise --limit, or preview that span");
  }
  return list;
}

}  // namespace ctl
