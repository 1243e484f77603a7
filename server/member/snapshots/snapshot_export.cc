#include "member/snapshots/snapshot_export.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "base/log.h"
#include "member/data/generation.h"
#include "member/data/snapshot_files.h"
#include "member/runtime/options.h"
#include "member/snapshots/piece_queue.h"
#include "member/snapshots/store_copy.h"

namespace member {
namespace {

constexpr size_t kExportsMax = 64;
constexpr size_t kExportRequestsMax = 4 * kExportsMax;
constexpr Time kExportPoll = std::chrono::milliseconds(100);  // for readers that have left or slowed down
constexpr Time kExportIdleMax = std::chrono::seconds(60);
// A reader is slow if it pauses for this long, or is this far behind the minimum rate.
constexpr Time kExportGrace = std::chrono::seconds(5);
constexpr uint64_t kExportBytesPerMsMin = 20'000;
constexpr const char* kErrorExportExpired = "the snapshot expired because it was read too slowly";

}  // namespace

class SnapshotExports::Export {
 public:
  Export(uint64_t id, Time now, std::unique_ptr<StoreCopy> copy, Opened opened)
      : stream_{.id = id, .bytes = 0, .began = now}, copy_(std::move(copy)), opened_(std::move(opened)) {}

  uint64_t id() const { return stream_.id; }
  const store::Store* store() const { return copy_ ? copy_->store().get() : nullptr; }  // null once it is copied
  bool is_spilling() const { return copy_ && queue_.is_spilled(); }
  bool is_over() const { return !opened_ && (reader_.expired() || queue_.taken() == stream_.bytes); }
  bool has_expired(Time now) const { return is_idle() && now >= last_read_ + kExportIdleMax; }
  bool is_slow(Time now) const {
    const Time due = opened_at_ + std::chrono::milliseconds(queue_.taken() / kExportBytesPerMsMin);
    return is_idle() && now >= std::min(last_read_, due) + kExportGrace;
  }

  void request(Piece done) {
    if (piece_) return done(::fail(Code::kFailedPrecondition, "a piece of this snapshot is already being read"));
    piece_ = std::move(done);
  }

  // Does one slice, and responds if it can. Returns when to be called again.
  Result<Time> step(Time now) {
    if (copy_ && needs_slice() && now >= copy_->next_slice()) TRY(opened_ ? measure(*copy_, now) : encode(*copy_));
    if (piece_ && (!copy_ || queue_.bytes() >= PieceQueue::kPieceBytes)) {
      last_read_ = now;
      TRY_ASSIGN(Bytes piece, queue_.take());
      std::exchange(piece_, nullptr)(std::move(piece));
    }
    return copy_ && needs_slice() ? copy_->next_slice() : now + kExportPoll;
  }

  // Leaves as much space free as it takes, because the member's own data is on the same disk.
  Status spill(Disk& disk, const std::string& data_dir) {
    const uint64_t rest = stream_.bytes - queue_.taken() - queue_.bytes();
    TRY_ASSIGN(const uint64_t available, disk.free_bytes(data_dir));
    if (available / 2 < rest) {
      return ::fail(Code::kResourceExhausted,
                    "the snapshot is read too slowly, and the data directory has no room to buffer its remaining " +
                        std::to_string(rest) + " bytes");
    }
    log_info("buffering a snapshot on disk for a slow reader", {{"bytes", rest}});
    TRY(create_folder(disk, snapshot_folder(data_dir)));
    return queue_.spill(disk, snapshot_folder(data_dir) + "/export.tmp");
  }

  // Releases the store at once. The reader gets the error now, or with its next request.
  void fail(Error error) {
    copy_.reset();
    writer_.reset();
    queue_ = {};
    error_ = std::move(error);
  }
  bool has_failed() const { return error_.has_value(); }
  // True: the reader has the error.
  bool deliver_error() {
    if (!error_ || is_idle()) return false;
    if (opened_) opened_(::fail(*error_));
    if (piece_) piece_(::fail(*error_));
    return true;
  }

 private:
  bool is_idle() const { return !opened_ && !piece_; }
  bool needs_slice() const { return opened_ || queue_.is_spilled() || queue_.bytes() < PieceQueue::kPieceBytes; }

  Status measure(StoreCopy& copy, Time now) {
    TRY(copy.measure_slice());
    if (!copy.is_measured()) return {};
    TRY_ASSIGN(writer_,
               snapshot::Writer::stream([this](BytesView bytes) { return queue_.push(bytes); }, copy.manifest()));
    TRY(copy.copy_leases(*writer_));
    stream_.bytes = writer_->bytes() + copy.row_bytes() + snapshot::kTrailerBytes;
    opened_at_ = last_read_ = now;
    auto stream = std::make_shared<const SavedStream>(stream_);
    reader_ = stream;
    std::exchange(opened_, nullptr)(std::move(stream));
    return {};
  }

  Status encode(StoreCopy& copy) {
    TRY(copy.copy_slice(*writer_));
    if (copy.is_copied()) TRY(writer_->finish());
    // Checked before the last piece, so that a reader never takes a wrong stream for a complete one.
    if (copy.is_copied() ? writer_->bytes() != stream_.bytes : writer_->bytes() >= stream_.bytes) {
      return ::fail(Code::kDataLoss, "the store's rows changed while the snapshot was being read");
    }
    if (!copy.is_copied()) return {};
    log_info("snapshot exported", {{"index", copy.manifest().index},
                                   {"bytes", stream_.bytes},
                                   {"rows", writer_->counts().rows},
                                   {"leases", writer_->counts().leases}});
    writer_.reset();
    copy_.reset();
    return {};
  }

  SavedStream stream_;
  std::unique_ptr<StoreCopy> copy_;
  Opened opened_;  // until the size is known
  Piece piece_;    // while the reader waits
  std::weak_ptr<const SavedStream> reader_;
  PieceQueue queue_;
  std::unique_ptr<snapshot::Writer> writer_;
  std::optional<Error> error_;
  Time opened_at_{};
  Time last_read_{};
};

SnapshotExports::SnapshotExports(Stage& stage, SnapshotParts parts, std::function<void(bool)> hold_compaction)
    : parts_(std::move(parts)), inbox_(stage, kExportRequestsMax) {
  parts_.hold_compaction = std::move(hold_compaction);
}
SnapshotExports::~SnapshotExports() = default;

void SnapshotExports::open(uint64_t index_min, Opened done) {
  if (!inbox_.push({.index_min = index_min, .opened = done})) {
    done(::fail(Code::kResourceExhausted, kErrorTooManyRequests));
  }
}

void SnapshotExports::read(const SavedStream& stream, Piece done) {
  if (!inbox_.push({.stream = stream.id, .piece = done})) done(::fail(Code::kResourceExhausted, kErrorTooManyRequests));
}

Time SnapshotExports::step() {
  inbox_.drain(drained_);
  for (Request& request : drained_) handle(request);
  drained_.clear();
  Time next = kWhenWoken;
  for (size_t i = 0; i < exports_.size();) {
    Export& one = *exports_[i];
    if (!one.is_over()) {
      const Result<Time> due = advance(one);
      if (!due) {
        one.fail(due.error());
        report(due.error());
      }
      next = std::min(next, due.value_or(kNow));
    }
    if (one.deliver_error() || one.is_over() || one.has_expired(parts_.clock.monotonic())) {
      exports_.erase(exports_.begin() + static_cast<std::ptrdiff_t>(i));
    } else {
      ++i;
    }
  }
  parts_.hold_compaction(std::ranges::any_of(exports_, [](const auto& one) { return one->store() != nullptr; }));
  return next;
}

void SnapshotExports::handle(Request& request) {
  if (request.piece) {
    const auto found = std::ranges::find_if(exports_, [&](const auto& one) { return one->id() == request.stream; });
    if (found == exports_.end()) return request.piece(::fail(Code::kUnavailable, kErrorExportExpired));
    return (*found)->request(std::move(request.piece));
  }
  if (exports_.size() == kExportsMax) return request.opened(::fail(Code::kResourceExhausted, kErrorTooManyRequests));
  parts_.hold_compaction(true);
  auto copy = StoreCopy::begin(parts_.clock, parts_.store(), parts_.cluster_id, request.index_min);
  if (!copy) {
    report(copy.error());
    return request.opened(::fail(copy.error()));
  }
  exports_.push_back(
      std::make_unique<Export>(++last_id_, parts_.clock.monotonic(), std::move(*copy), std::move(request.opened)));
}

Result<Time> SnapshotExports::advance(Export& one) {
  const Time now = parts_.clock.monotonic();
  if (one.has_failed()) return now + kExportPoll;
  // One spills at a time, so that each sees the space that the others have taken.
  if (one.store() != nullptr && one.is_slow(now) &&
      std::ranges::none_of(exports_, [](const auto& other) { return other->is_spilling(); })) {
    TRY_ASSIGN(const bool blocks, blocks_others(one));
    if (blocks) TRY(one.spill(parts_.disk, parts_.data_dir));
  }
  return one.step(now);
}

Result<bool> SnapshotExports::blocks_others(const Export& one) const {
  const auto active = parts_.store();
  if (active.get() != one.store()) return true;
  TRY_ASSIGN(const auto txn, active->read());
  return txn->meta().compaction_finished < txn->meta().compacted;
}

void SnapshotExports::report(const Error& error) {
  log_warn("cannot export a snapshot", {{"error", error.message}});
  if (Status sound = parts_.store()->sound(); !sound) parts_.failure.report(sound.error());
}

}  // namespace member
