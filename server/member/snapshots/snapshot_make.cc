#include "member/snapshots/snapshot_make.h"

#include <algorithm>

#include "base/check.h"
#include "base/log.h"
#include "member/data/snapshot_files.h"
#include "member/runtime/options.h"
#include "snapshot/reader.h"

namespace member {
namespace {

constexpr size_t kAsksWaitingMax = 64;       // one a lagging member is usual
constexpr size_t kRequestsWaitingMax = 256;  // some a member that pulls
constexpr int kRequestsPerStep = 2;          // of up to 1 MiB each
constexpr Time kUnusedFor = std::chrono::seconds(60);

}  // namespace

SnapshotMaker::SnapshotMaker(Parts parts)
    : parts_(std::move(parts)),
      exports_(*this, parts_, [this](bool held) { hold_compaction(exports_hold_, held); }),
      chunks_(parts_.disk, parts_.data_dir),
      asks_in_(*this, kAsksWaitingMax),
      requests_in_(*this, kRequestsWaitingMax) {}

void SnapshotMaker::ask(uint64_t index_min, Made done) {
  Ask ask{index_min, std::move(done)};
  if (!asks_in_.push(std::move(ask))) ask.done(::fail(Code::kResourceExhausted, kErrorTooManyRequests));
}

void SnapshotMaker::serve(uint64_t from, Bytes request) { (void)requests_in_.push({from, std::move(request)}); }

void SnapshotMaker::hold_compaction(bool& holder, bool held) {
  if (std::exchange(holder, held) != held) parts_.hold_compaction(exports_hold_ || making_holds_);
}

Time SnapshotMaker::step() {
  if (parts_.failure.failed()) return kWhenWoken;
  const Time for_peers = step_for_peers();
  return std::min(for_peers, exports_.step());
}

Time SnapshotMaker::step_for_peers() {
  if (!looked_around_) {
    Status looked = look_around();
    looked_around_ = looked.has_value();
    if (!looked) {
      take_asks();
      abandon(looked.error());
      return kWhenWoken;
    }
  }
  answer_requests();
  take_asks();
  answer_asks();
  if (!writer_ && !asks_.empty()) {
    if (Status begun = begin(); !begun) abandon(begun.error());
  } else if (writer_ && parts_.clock.monotonic() >= copy_->next_slice()) {
    if (Status made = continue_making(); !made) abandon(made.error());
  }
  if (!requests_.empty()) return kNow;
  if (writer_) return copy_->next_slice();
  return asks_.empty() ? remove_unused() : kNow;
}

// What an earlier run left: its newest snapshot is as good as a new one of that index.
Status SnapshotMaker::look_around() {
  made_.clear();
  TRY(create_folder(parts_.disk, snapshot_folder(parts_.data_dir)));
  const std::string unfinished = unfinished_snapshot_path(parts_.data_dir);
  TRY_ASSIGN(const bool there, parts_.disk.exists(unfinished));
  if (there) TRY(parts_.disk.remove(unfinished));
  TRY_ASSIGN(const auto found, list_snapshots(parts_.disk, parts_.data_dir));
  for (const Generation& at : found) {
    const std::string path = snapshot_path(parts_.data_dir, at);
    auto reader = snapshot::Reader::open(parts_.disk, path);
    const bool sound = reader && (*reader)->manifest().index == at.index && (*reader)->manifest().term == at.term &&
                       (*reader)->manifest().cluster_id == parts_.cluster_id;
    if (sound) {
      made_.push_back({.info = {at, (*reader)->bytes()}, .told = {}});
      continue;
    }
    log_warn("removed an unusable snapshot", {{"file", path}});
    reader = ::fail(Code::kUnknown, "closed");
    TRY(parts_.disk.remove(path));
  }
  return {};
}

void SnapshotMaker::answer_requests() {
  // Emptied at every step: an inbox that is left with something in it wakes nobody for what comes later.
  requests_in_.drain(drained_requests_);
  std::move(drained_requests_.begin(), drained_requests_.end(), std::back_inserter(requests_));
  while (requests_.size() > kRequestsWaitingMax) requests_.pop_front();  // asked for again
  for (int i = 0; i < kRequestsPerStep && !requests_.empty(); ++i) {
    const Request request = std::move(requests_.front());
    requests_.pop_front();
    const auto asked = decode_piece_request(as_bytes(request.frame));
    if (!asked) continue;
    auto answer = chunks_.read(*asked, parts_.clock.monotonic());
    if (!answer) {
      log_warn("a snapshot cannot be read", {{"error", answer.error().message}});
      answer = PieceAnswer{
          .status = PieceAnswer::Status::kGone, .snapshot = asked->snapshot, .offset = asked->offset, .bytes = {}};
    }
    if (answer->status == PieceAnswer::Status::kGone) {
      if (std::erase_if(made_, [&](const MadeFile& made) { return made.info.at == asked->snapshot; }) > 0)
        remove_file(asked->snapshot);
      parts_.snapshot_gone(request.from);
    }
    (void)parts_.send(request.from, encode(*answer));
  }
}

void SnapshotMaker::take_asks() {
  asks_in_.drain(drained_asks_);
  std::move(drained_asks_.begin(), drained_asks_.end(), std::back_inserter(asks_));
  drained_asks_.clear();
}

// Those that what is there satisfies.
void SnapshotMaker::answer_asks() {
  if (made_.empty() || asks_.empty()) return;
  MadeFile& newest = made_.back();
  std::deque<Ask> waiting;
  for (Ask& ask : asks_) {
    if (ask.index_min > newest.info.at.index) {
      waiting.push_back(std::move(ask));
      continue;
    }
    newest.told = parts_.clock.monotonic();
    ask.done(newest.info);
  }
  asks_ = std::move(waiting);
}

Status SnapshotMaker::begin() {
  hold_compaction(making_holds_, true);
  began_ = parts_.clock.monotonic();
  uint64_t wanted = 0;
  for (const Ask& ask : asks_) wanted = std::max(wanted, ask.index_min);
  TRY_ASSIGN(copy_, StoreCopy::begin(parts_.clock, parts_.store(), parts_.cluster_id, wanted));
  making_ = {copy_->manifest().term, copy_->manifest().index};
  TRY_ASSIGN(writer_,
             snapshot::Writer::create(parts_.disk, unfinished_snapshot_path(parts_.data_dir), copy_->manifest()));
  return copy_->copy_leases(*writer_);
}

Status SnapshotMaker::continue_making() {
  TRY(copy_->copy_slice(*writer_));
  return copy_->is_copied() ? finish() : Status();
}

Status SnapshotMaker::finish() {
  TRY(writer_->finish());
  const uint64_t bytes = writer_->bytes();
  const snapshot::Counts counts = writer_->counts();
  writer_.reset();
  copy_.reset();
  hold_compaction(making_holds_, false);
  TRY(parts_.disk.rename(unfinished_snapshot_path(parts_.data_dir), snapshot_path(parts_.data_dir, making_)));
  TRY(parts_.disk.sync_directory(snapshot_folder(parts_.data_dir)));
  std::erase_if(made_, [&](const MadeFile& made) { return made.info.at == making_; });
  made_.push_back({.info = {making_, bytes}, .told = {}});
  const auto took = std::chrono::duration_cast<std::chrono::milliseconds>(parts_.clock.monotonic() - began_);
  log_info("snapshot created", {{"index", making_.index},
                                {"bytes", bytes},
                                {"rows", counts.rows},
                                {"leases", counts.leases},
                                {"took_ms", took.count()}});
  answer_asks();
  return {};
}

void SnapshotMaker::abandon(const Error& error) {
  writer_.reset();
  copy_.reset();
  hold_compaction(making_holds_, false);
  log_warn("cannot create a snapshot", {{"error", error.message}});
  if (Status sound = parts_.store()->sound(); !sound) parts_.failure.report(sound.error());
  const std::string unfinished = unfinished_snapshot_path(parts_.data_dir);
  if (const auto there = parts_.disk.exists(unfinished); there && *there) (void)parts_.disk.remove(unfinished);
  std::deque<Ask> asks;
  asks.swap(asks_);
  for (const Ask& ask : asks) ask.done(::fail(error));
}

void SnapshotMaker::remove_file(const Generation& at) {
  chunks_.forget(at);
  if (Status removed = parts_.disk.remove(snapshot_path(parts_.data_dir, at)); !removed) {
    log_warn("could not remove a snapshot", {{"error", removed.error().message}});
  }
}

// All but the newest. Returns when there may be another one to remove.
Time SnapshotMaker::remove_unused() {
  const Time now = parts_.clock.monotonic();
  Time next = kWhenWoken;
  std::vector<MadeFile> kept;
  for (const MadeFile& made : made_) {
    const Generation& at = made.info.at;
    const Time used = std::max(made.told, chunks_.last_use(at).value_or(Time{}));
    const bool newest = at == made_.back().info.at;
    if (newest || (used != Time{} && now < used + kUnusedFor)) {
      if (!newest) next = std::min(next, used + kUnusedFor);
      kept.push_back(made);
      continue;
    }
    remove_file(at);
  }
  made_ = std::move(kept);
  return next;
}

}  // namespace member
