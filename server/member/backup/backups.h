// The `backup` stage: saves verified snapshots of a member on a schedule, and deletes old ones after a success.
//
// It uses the member as a client does, and is not one of Member::stages(): stopping the member must not wait for the
// disk that holds the backups. It must outlive Member::stop().
#pragma once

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
};

class Backups final : public Stage {
 public:
  Backups(World& world, Member& member, BackupOptions options, metrics::Registry& metrics);
  ~Backups() override;

  // Checks the directory and continues the schedule from the newest backup in it.
  Status open();
  // Removes the unfinished file. Not during a step.
  void abandon();

  Time step() override;
  const char* name() const override { return "backup"; }

 private:
  enum class Phase : uint8_t { kIdle, kWaitingForMember, kVerifying };
  // A callback for the member that runs `next` with the response in a later step.
  template <class T>
  std::function<void(Result<T>)> then(Status (Backups::*next)(const Result<T>&));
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
  BackupDirectory directory_;
  OtherHistories other_histories_;
  metrics::Gauge& last_success_;
  metrics::Gauge& last_size_;
  metrics::Counter& failures_;
  Inbox<std::function<Status()>> responses_;
  std::vector<std::function<Status()>> drained_;
  Phase phase_ = Phase::kIdle;
  Time due_{};
  Time began_{};
  Time retry_delay_{};
  SavedStreamPtr snapshot_;
  std::unique_ptr<BackupFile> file_;
};

}  // namespace member
