#include "member/stages/apply_stage.h"

#include <algorithm>

#include "base/check.h"
#include "base/log.h"
#include "member/runtime/options.h"

namespace member {
namespace {

// Slices of compaction touch many pages: left alone they fill the -wal faster than a checkpoint beside them empties it,
// and the rest of it would be copied in one long pause. So they wait while a checkpoint is due.
constexpr Time kSliceRetry = std::chrono::milliseconds(5);
// Writes wait for a slice. One whose pages are cached ends well before this.
constexpr Time kSliceTimeMax = std::chrono::milliseconds(5);
constexpr size_t kRunsMax = 100'000;  // raft hands out far less before it hears that something is applied
constexpr size_t kGivingMax = 1'000;  // clients that ask for it at a time
constexpr int kUrgentSlicesMax = 64;  // between two batches
// Of a batch's growth. Above 1, to make up for the growth between two compactions.
constexpr int64_t kUrgentReclaimFactor = 8;

}  // namespace

ApplyStage::ApplyStage(Parts parts)
    : parts_(std::move(parts)), inbox_(*this, kRunsMax), giving_in_(*this, kGivingMax) {}

void ApplyStage::push(std::vector<LogEntry> committed) {
  CHECK(inbox_.push({.committed = std::move(committed)}), "committed");
}

void ApplyStage::replace_store(std::function<void()> replace) {
  CHECK(inbox_.push({.replace_store = std::move(replace)}), "snapshot");
}

void ApplyStage::give_back(Given done) {
  if (!giving_in_.push(std::move(done))) done(::fail(Code::kResourceExhausted, kErrorTooManyRequests));
}

Time ApplyStage::step() {
  if (parts_.failure.failed()) return kWhenWoken;
  inbox_.drain(drained_);
  for (Work& work : drained_) take(work);
  giving_in_.drain(drained_giving_);
  std::move(drained_giving_.begin(), drained_giving_.end(), std::back_inserter(giving_));
  drained_giving_.clear();
  if (parts_.gate.parked()) return kWhenWoken;
  parts_.meter.set_paused(false);
  if (parts_.gate.asked() || parts_.applier.store().pause_needed()) {
    parts_.gate.ask();
    parts_.meter.set_paused(true);
    parts_.gate.park();
    parts_.checkpoint_needed();
    return kWhenWoken;
  }
  if (slices_again_.exchange(false)) more_slices_ = true;
  if (compaction_goes_first()) {
    --urgent_slices_left_;
    slice(Time::max());  // short slices might not keep pace on a slow disk
    return kNow;
  }
  if (!waiting_.empty()) {
    const int64_t before = parts_.applier.store().stats().size_in_use_bytes;
    const bool was_behind = checkpoint_is_behind();
    if (const Time retry = apply_batch(); retry != kNow) return retry;
    // Large writes would otherwise fill the -wal before the checkpoint stage looks again.
    if (!was_behind && checkpoint_is_behind()) parts_.checkpoint_needed();
    const int64_t after = parts_.applier.store().stats().size_in_use_bytes;
    urgent_goal_bytes_ = std::max(after - kUrgentReclaimFactor * (after - before), parts_.urgent_compaction_bytes);
    urgent_slices_left_ = kUrgentSlicesMax;
  }
  if (!giving_.empty() && !checkpoint_is_behind()) {
    give_back_slice();
    return kNow;
  }
  if (more_slices_ && !checkpoint_is_behind()) return slice(parts_.clock.monotonic() + kSliceTimeMax);
  if (!waiting_.empty()) return kNow;
  return more_slices_ || !giving_.empty() ? parts_.clock.monotonic() + kSliceRetry : kWhenWoken;
}

// One slice per batch does not keep up with large batches, as under heavy load or while a member catches up.
bool ApplyStage::compaction_goes_first() const {
  const store::Store& store = parts_.applier.store();
  return urgent_slices_left_ > 0 && more_slices_ && store.meta().compaction_finished < store.meta().compacted &&
         store.stats().size_in_use_bytes > urgent_goal_bytes_;
}

void ApplyStage::take(Work& work) {
  std::move(work.committed.begin(), work.committed.end(), std::back_inserter(waiting_));
  if (!work.replace_store) return;
  waiting_.clear();
  work.replace_store();
  if (std::exchange(full_told_, false)) parts_.failure.out_of_space(false);
  more_slices_ = true;  // the snapshot may have been taken during a compaction
  const store::Meta& meta = parts_.applier.store().meta();
  AppliedNote note;
  note.index = note.membership_index = meta.applied_index;
  note.term = meta.applied_term;
  parts_.applied(std::move(note));
}

Time ApplyStage::apply_batch() {
  if (batch_.empty()) {  // else: one that is tried again
    size_t bytes = 0;
    while (!waiting_.empty() && batch_.size() < kEntriesPerBatchMax && bytes < kBytesPerBatchMax) {
      bytes += waiting_.front().data->size();
      batch_.push_back(std::move(waiting_.front()));
      waiting_.pop_front();
    }
  }
  parts_.meter.begin();
  auto applied = parts_.applier.apply(batch_);
  parts_.meter.end();
  for (const size_t done = applied ? applied->entries : 0; batch_.size() > done; batch_.pop_back()) {
    waiting_.push_front(std::move(batch_.back()));
  }
  if (!applied) {
    if (applied.error().code != Code::kResourceExhausted) {
      parts_.failure.report(applied.error());
      return kWhenWoken;
    }
    if (!std::exchange(full_told_, true)) {
      parts_.failure.out_of_space(true);
      log_error("the disk of the store is full: writes are rejected until there is space",
                {{"error", applied.error().message}});
    }
    return parts_.clock.monotonic() + kSpaceRetry;
  }
  if (std::exchange(full_told_, false)) {
    parts_.failure.out_of_space(false);
    log_info("the disk of the store has space again; accepting writes");
  }
  parts_.meter.batch_committed(batch_, *applied);
  // The loop hears first: a client that was answered may ask for its new lease at once.
  const auto change = std::find_if(batch_.rbegin(), batch_.rend(),
                                   [](const LogEntry& entry) { return entry.type == EntryType::kMembership; });
  parts_.applied({batch_.back().index, batch_.back().term, change == batch_.rend() ? 0 : change->index,
                  std::move(applied->leases), std::move(applied->revocations_refused), applied->attributes,
                  static_cast<uint64_t>(parts_.applier.store().stats().size_in_use_bytes)});
  const uint64_t term = batch_.back().term;
  batch_.clear();
  more_slices_ = true;  // an entry may have begun a compaction
  answer(std::move(applied->outcomes));
  parts_.waiters.applied(term);
  return kNow;
}

Time ApplyStage::slice(Time deadline) {
  parts_.meter.begin();
  auto slice = parts_.applier.step([this, deadline] { return parts_.clock.monotonic() >= deadline; });
  parts_.meter.end();
  if (!slice) {
    const bool full = slice.error().code == Code::kResourceExhausted;
    if (full) return waiting_.empty() ? parts_.clock.monotonic() + kSpaceRetry : kNow;
    parts_.failure.report(slice.error());
    return kWhenWoken;
  }
  if (slice->compacted_rows) {
    parts_.meter.compaction_slice(slice->compaction_finished, parts_.applier.store().meta().compacted);
  }
  more_slices_ = slice->more;
  answer(std::move(slice->outcomes));
  return more_slices_ || !waiting_.empty() ? kNow : kWhenWoken;
}

void ApplyStage::give_back_slice() {
  const auto free_bytes = [this] {
    const store::Stats stats = parts_.applier.store().stats();
    return stats.size_bytes - stats.size_in_use_bytes;
  };
  const int64_t before = free_bytes();
  Status given;
  if (before > 0) {
    parts_.meter.begin();
    given = parts_.applier.store().vacuum(apply::kVacuumPagesPerSlice);
    parts_.meter.end();
    if (given && free_bytes() < before) return;
    if (!given && given.error().code != Code::kResourceExhausted) parts_.failure.report(given.error());
  }
  std::vector<Given> done;
  done.swap(giving_);
  for (const Given& tell : done) tell(given);
}

void ApplyStage::answer(std::vector<apply::Outcome> outcomes) {
  for (apply::Outcome& outcome : outcomes) {
    if (outcome.request_id != 0 && outcome.proposer == parts_.member_id) {
      parts_.waiters.complete(outcome.request_id, std::move(outcome.response));
    }
  }
}

}  // namespace member
