// The `backup` stage: saves verified snapshots of a member on a schedule, and deletes old ones after a success.
//
// It uses the member as a client does, and is not one of Member::stages(): stopping the member must not wait for the
// disk that holds the backups. It must outlive Member::stop().
#pragma once

#include <atomic>
#include <chrono>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "member/backup/backup_directory.h"
#include "member/backup/other_histories.h"
#include "member/member.h"

namespace member {

class BackupFile;

struct BackupOptions {
  std::string directory;
  Time interval{};
  size_t keep = 1;
  std::function<void()> on_opened = [] {};  // the directory exists; may block on its disk
};

class Backups final : public Stage {
 public:
  // Construct it before the member starts.
  Backups(World& world, Member& member, BackupOptions options, BackupRecord record, metrics::Registry& metrics);
  ~Backups() override;

  // Checks the directory and continues the schedule from the newest backup in it. Unless the caller has done so,
  // step() calls this and retries it like a failed backup.
  Status open();
  // Any thread. True once a call of open() has returned.
  bool tried_to_open() const { return tried_to_open_; }
  // Removes the unfinished file. Not during a step.
  void abandon();

  Time step() override;
  const char* name() const override { return "backup"; }

 private:
  enum class Phase : uint8_t { kIdle, kWaitingForMember, kVerifying };
  // A callback for the member that runs `next` with the response in a later step.
  template <class T>
  std::function<void(Result<T>)> then(Status (Backups::*next)(const Result<T>&));
  Status continue_schedule();
  Status begin();
  Status take_snapshot(const Status& current);
  Status create_file(const Result<SavedStreamPtr>& snapshot);
  void request_piece();
  Status write_piece(const Result<Bytes>& piece);
  Status verify();
  Status finish();
  void failed(const Error& error);
  Status check_trusted() const;

  World& world_;
  Member& member_;
  const BackupOptions options_;
  const uint64_t last_index_at_start_;
  BackupDirectory directory_;
  OtherHistories other_histories_;
  metrics::Gauge& last_success_;
  metrics::Gauge& last_size_;
  metrics::Counter& failures_;
  Inbox<std::function<Status()>> responses_;
  std::vector<std::function<Status()>> drained_;
  Phase phase_ = Phase::kIdle;
  bool opened_ = false;
  std::atomic<bool> tried_to_open_{false};
  Time due_{};
  Time began_{};
  Time retry_delay_{};
  SavedStreamPtr snapshot_;
  std::unique_ptr<BackupFile> file_;
};

}  // namespace member
