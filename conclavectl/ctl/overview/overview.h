// The data of the console's Overview page for one user: the members, doctor's findings, the clients and the traffic.
#pragma once

#include <absl/synchronization/mutex.h>

#include <future>

#include "ctl/doctor/survey.h"
#include "ctl/output/json.h"
#include "ctl/overview/traffic.h"

namespace ctl {

// Thread-safe.
class Overview {
 public:
  Overview(const conclave::ClientOptions& options, Roster& roster, const TrafficSampler& traffic);

  // A member that is down delays a survey until its timeout. Meanwhile, this returns the survey that has just finished.
  // Throws conclave::Exception if no member responds.
  Json read();

 private:
  MemberConnections connections_;
  Roster& roster_;
  const TrafficSampler& traffic_;
  absl::Mutex mutex_;
  std::shared_future<Survey> running_ ABSL_GUARDED_BY(mutex_);
  std::shared_future<Survey> finished_ ABSL_GUARDED_BY(mutex_);
  absl::Time running_since_ ABSL_GUARDED_BY(mutex_);
  absl::Time finished_since_ ABSL_GUARDED_BY(mutex_);  // when that survey started
};

}  // namespace ctl
