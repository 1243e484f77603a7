#include "member/backup/backups.h"

#include <algorithm>

#include "base/check.h"
#include "base/log.h"
#include "member/backup/backup_file.h"
#include "member/snapshots/saved_snapshot.h"

namespace member {
namespace {

constexpr Time kBackupRetryMin = std::chrono::seconds(1);
constexpr Time kBackupRetryMax = std::chrono::minutes(5);
constexpr std::chrono::seconds kBackupDelayMax = std::chrono::years(100);  // keeps the due time from overflowing
constexpr Time kComparisonPoll = std::chrono::milliseconds(100);

std::chrono::seconds whole_seconds(Time time) { return std::chrono::duration_cast<std::chrono::seconds>(time); }

}  // namespace

Backups::Backups(World& world, Member& member, BackupOptions options, BackupRecord record, metrics::Registry& metrics)
    : world_(world),
      member_(member),
      options_(std::move(options)),
      last_index_at_start_(member.state().raft.last_index),
      directory_(world.disk, options_.directory, member.member_id(), member.state().directory_id, std::move(record)),
      other_histories_(directory_, member, metrics),
      last_success_(metrics.level("conclave_backup_last_success_timestamp_seconds",
                                  "Unix time of the last verified backup; 0 if there is none.")),
      last_size_(metrics.level("conclave_backup_last_size_bytes", "Size of the last verified backup.")),
      failures_(metrics.counter("conclave_backup_failures_total", "Failed attempts to write a backup.")),
      responses_(*this, 1) {
  metrics.level("conclave_backup_interval_seconds", "The value of --backup-interval.")
      .set(std::chrono::duration<double>(options_.interval).count());
}

Backups::~Backups() = default;

Status Backups::open() {
  // In this order, so that the metrics describe a directory that is only readable.
  Status status = continue_schedule();
  if (status) status = directory_.prepare();
  opened_ = status.has_value();
  tried_to_open_ = true;
  if (opened_) {
    options_.on_opened();
    return {};
  }
  return ::fail(status.error().code, "cannot use --backup-dir " + options_.directory + ": " + status.error().message +
                                         "; choose a directory that this user can write to");
}

Status Backups::continue_schedule() {
  TRY(directory_.choose_history(last_index_at_start_));
  other_histories_.refresh(world_.clock.monotonic());
  TRY_ASSIGN(const auto entries, directory_.list());
  due_ = world_.clock.monotonic();
  if (entries.empty()) return {};
  const std::string path = directory_.path_of(entries.back());
  if (const auto whole = check_saved(world_.disk, path, SavedHash::kIgnored); !whole) {
    log_warn("the newest backup is unusable; writing another", {{"error", whole.error().message}});
    return {};
  }
  const std::chrono::seconds age = whole_seconds(world_.clock.wall()) - entries.back().time;
  if (age.count() < 0) {
    log_warn("the newest backup is dated in the future; writing another", {{"file", path}});
    return {};
  }
  TRY_ASSIGN(const auto file, world_.disk.open(path, OpenMode::kRead));
  TRY_ASSIGN(const uint64_t bytes, file->size());
  last_success_.set(static_cast<double>(entries.back().time.count()));
  last_size_.set(static_cast<double>(bytes));
  due_ += std::min(std::max(whole_seconds(options_.interval) - age, std::chrono::seconds(0)), kBackupDelayMax);
  return {};
}

Time Backups::step() {
  if (world_.clock.monotonic() >= other_histories_.due()) other_histories_.refresh(world_.clock.monotonic());
  responses_.drain(drained_);
  Status status;
  if (!drained_.empty()) {
    status = drained_.front()();
    drained_.clear();  // a response can keep a snapshot open
  } else if (phase_ == Phase::kVerifying) {
    status = verify();
  } else if (phase_ == Phase::kIdle && world_.clock.monotonic() >= due_) {
    if (opened_ && member_.state().integrity.comparing) return world_.clock.monotonic() + kComparisonPoll;
    status = opened_ ? begin() : open();
  }
  if (!status) failed(status.error());
  if (phase_ == Phase::kIdle) return std::min(due_, other_histories_.due());
  return phase_ == Phase::kVerifying ? kNow : kWhenWoken;
}

template <class T>
std::function<void(Result<T>)> Backups::then(Status (Backups::*next)(const Result<T>&)) {
  phase_ = Phase::kWaitingForMember;
  return [this, next](Result<T> response) {
    CHECK(responses_.push([this, next, response = std::move(response)] { return (this->*next)(response); }), "backup");
  };
}

Status Backups::begin() {
  began_ = world_.clock.monotonic();
  TRY(check_trusted());
  TRY(directory_.prepare());
  member_.linearize(then<void>(&Backups::take_snapshot));
  return {};
}

Status Backups::take_snapshot(const Status& current) {
  if (!current) {
    return ::fail(current.error().code,
                  "cannot confirm that this member's data is current: " + current.error().message);
  }
  member_.save(then<SavedStreamPtr>(&Backups::create_file));
  return {};
}

Status Backups::create_file(const Result<SavedStreamPtr>& snapshot) {
  if (!snapshot) return ::fail(snapshot.error());
  const uint64_t bytes = (*snapshot)->bytes;
  // The member's own data may be on the same disk.
  TRY_ASSIGN(const uint64_t available, world_.disk.free_bytes(options_.directory));
  if (available <= bytes) {
    return ::fail(Code::kResourceExhausted, options_.directory + ": the backup needs " + std::to_string(bytes) +
                                                " bytes, but only " + std::to_string(available) + " are free");
  }
  snapshot_ = *snapshot;
  TRY_ASSIGN(file_, BackupFile::create(world_.disk, directory_.temporary_path(), bytes));
  request_piece();
  return {};
}

void Backups::request_piece() { member_.read_saved(*snapshot_, file_->written(), then<Bytes>(&Backups::write_piece)); }

Status Backups::write_piece(const Result<Bytes>& piece) {
  if (!piece) return ::fail(piece.error());
  TRY(file_->append(*piece));
  if (file_->is_complete()) {
    snapshot_.reset();
    phase_ = Phase::kVerifying;
  } else {
    request_piece();
  }
  return {};
}

Status Backups::verify() {
  TRY_ASSIGN(const bool verified, file_->verify_next());
  return verified ? finish() : Status();
}

Status Backups::finish() {
  TRY(check_trusted());
  TRY_ASSIGN(const auto entry, directory_.publish(whole_seconds(world_.clock.wall()), file_->revision()));
  if (const Status pruned = directory_.prune(options_.keep); !pruned) {
    log_warn("cannot delete old backups", {{"error", pruned.error().message}});
  }
  const Time now = world_.clock.monotonic();
  other_histories_.refresh(now);
  log_info("backup saved", {{"file", directory_.path_of(entry)},
                            {"revision", file_->revision()},
                            {"bytes", file_->written()},
                            {"took_ms", (now - began_) / std::chrono::milliseconds(1)}});
  last_size_.set(static_cast<double>(file_->written()));
  last_success_.set(static_cast<double>(entry.time.count()));
  file_.reset();
  phase_ = Phase::kIdle;
  retry_delay_ = {};
  due_ = now + std::min<Time>(options_.interval, kBackupDelayMax);
  return {};
}

void Backups::failed(const Error& error) {
  abandon();
  retry_delay_ = std::min({std::max(2 * retry_delay_, kBackupRetryMin), kBackupRetryMax, options_.interval / 2});
  due_ = world_.clock.monotonic() + retry_delay_;
  log_error("backup failed; the existing backups are kept",
            {{"error", error.message}, {"retry_in_ms", retry_delay_ / std::chrono::milliseconds(1)}});
  failures_.add();
}

void Backups::abandon() {
  phase_ = Phase::kIdle;
  snapshot_.reset();
  if (!file_) return;
  file_.reset();
  (void)world_.disk.remove(directory_.temporary_path());  // else the next attempt removes it
}

// Backups of suspect data would rotate the good ones away.
Status Backups::check_trusted() const {
  const Integrity integrity = member_.state().integrity;
  if (integrity.diverged || integrity.mismatch) {
    return ::fail(Code::kDataLoss, "this member's data differs from another member's");
  }
  for (const auto& alarm : member_.alarms()) {
    if (alarm.alarm() == etcdserverpb::CORRUPT) return ::fail(Code::kDataLoss, "the CORRUPT alarm is active");
  }
  return {};
}

}  // namespace member
