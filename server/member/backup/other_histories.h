// Reports backups that this member's data does not continue. Beside an empty store, they suggest lost data.
#pragma once

#include "member/backup/backup_directory.h"
#include "member/member.h"

namespace member {

class OtherHistories {
 public:
  OtherHistories(const BackupDirectory& directory, Member& member, metrics::Registry& metrics);

  // Updates the metrics and logs each new finding.
  void refresh(Time now);
  // When to refresh again, so that a finding ends soon after its cause.
  Time due() const { return due_; }

 private:
  const BackupDirectory& directory_;
  Member& member_;
  metrics::Gauge& files_;
  metrics::Gauge& revision_;
  metrics::Gauge& skipped_;
  metrics::Gauge& store_is_empty_;
  Time due_ = Time::max();
};

}  // namespace member
