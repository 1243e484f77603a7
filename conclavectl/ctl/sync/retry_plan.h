// Decides whether and when `config sync` tries a set of files again.
#pragma once

#include <chrono>
#include <deque>
#include <optional>

#include "ctl/sync/file_names.h"

namespace ctl {

class RetryPlan {
 public:
  bool has_failed(const SyncFiles& files) const;
  // Records a failure, and returns whether it will be retried. `suspect`: the command failed for these files and then
  // succeeded for the previous ones. Once may be a coincidence; further attempts would only disturb the program.
  bool record_failure(const SyncFiles& files, bool suspect);
  void schedule();  // unless a retry is scheduled already
  bool is_scheduled() const { return due_.has_value(); }
  bool take_due();  // true once for each scheduled retry

 private:
  struct Failed {
    SyncFiles files;
    int suspicions = 0;
  };

  std::deque<Failed> failed_;
  std::chrono::milliseconds delay_{500};
  std::optional<std::chrono::steady_clock::time_point> due_;
};

}  // namespace ctl
