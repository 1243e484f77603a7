// The members and their last known state, shared by all users of a console. It explains an outage, during which the
// cluster can neither log users in nor confirm their permissions.
#pragma once

#include <absl/synchronization/mutex.h>

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "ctl/doctor/survey.h"
#include "ctl/output/json.h"

namespace ctl {

// Thread-safe.
class Roster {
 public:
  // Until the first survey, the given endpoints stand for the members.
  explicit Roster(const std::vector<std::string>& endpoints);

  void set_members(const Survey& survey);
  std::vector<std::string> endpoints() const;

  void record_metrics(const std::string& endpoint, const MetricsPage& page);
  void record_no_response(const std::string& endpoint);

  // Null unless every member is known to be unreachable, stalled or without a leader.
  Json outage() const;

 private:
  enum class State : std::uint8_t { kMayServe, kLeaderless, kStalled, kDown };
  struct Member {
    std::string name = {};
    State state = State::kMayServe;
    std::size_t cluster_size = 0;  // as this member reports it; 0: unknown
  };

  mutable absl::Mutex mutex_;
  std::map<std::string, Member> members_ ABSL_GUARDED_BY(mutex_);  // by endpoint
};

}  // namespace ctl
