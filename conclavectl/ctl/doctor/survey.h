// Collects what the members of a cluster report about themselves. It changes nothing, and needs no quorum.
#pragma once

#include <absl/synchronization/mutex.h>

#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "conclave/cluster_admin.h"
#include "conclave/maintenance.h"
#include "ctl/doctor/metrics_page.h"
#include "ctl/doctor/recent_syncs.h"

namespace ctl {

struct MemberSurvey {
  conclave::ClusterMember member = {};
  std::string endpoint = {};                                    // the URL that responded, or the last one tried
  std::optional<conclave::MemberStatus> status = std::nullopt;  // unset: no response, or no login
  std::string error = {};                                       // why the status or the metrics are missing
  std::string read_error = {};                                  // empty if it served a linearizable read
  std::optional<MetricsPage> metrics = std::nullopt;
  std::optional<Buckets> recent_syncs = std::nullopt;  // unset: they take a second reading of the metrics
  std::string stall = {};     // which part makes no progress; empty unless the member is stalled
  bool login_failed = false;  // although the member returned its metrics
  bool awaits_auth = false;   // --require-auth makes it refuse data requests
  conclave::Result<std::vector<conclave::ClientLoad>> clients =
      conclave::fail(conclave::Code::kUnavailable, "no response");

  std::string name() const;
  bool responded() const { return status || metrics; }
};

struct Survey {
  std::vector<MemberSurvey> members;  // by name
  // Given endpoints that did not respond, or that belong to another cluster or to a removed member.
  std::vector<MemberSurvey> other_endpoints;
  std::optional<bool> auth_enabled;  // unset: unknown
  // Set if no endpoint returned the member list. `members` then holds the given endpoints, named by their URLs.
  std::optional<conclave::Error> error;
};

// Keeps one connection per endpoint, so that repeated surveys need no new login. Thread-safe.
class MemberConnections {
 public:
  explicit MemberConnections(conclave::ClientOptions options) : options_(std::move(options)) {}

  const std::vector<std::string>& given_endpoints() const { return options_.endpoints; }
  conclave::Result<conclave::Maintenance> connect(const std::string& endpoint);
  RecentSyncs& recent_syncs() { return recent_syncs_; }

 private:
  const conclave::ClientOptions options_;
  RecentSyncs recent_syncs_;
  absl::Mutex mutex_;
  std::map<std::string, conclave::Maintenance> connections_ ABSL_GUARDED_BY(mutex_);
};

// Tries the given endpoints first, and reaches the remaining members by their advertised client URLs.
// Throws conclave::Exception if no endpoint returns its status and the member list.
Survey survey_cluster(MemberConnections& connections);

// As survey_cluster(), for a caller that surveys only once. It watches members that do not report their recent syncs
// for 3 s. Without a member list, it returns what needs no login, and throws only if no member responds at all.
Survey survey_cluster_once(MemberConnections& connections);

}  // namespace ctl
