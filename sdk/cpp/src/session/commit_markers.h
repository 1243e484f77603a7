// The keys in which a session counts its fenced commits; see MarkedWriter.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "runtime/guarded.h"
#include "session/lease_requests.h"

namespace conclave::inline v1::internal {

// Used by one commit at a time.
struct CommitMarker {
  // Takes the version that a refused request has read.
  void refused_at(std::int64_t stored) {
    spent = spent || (unanswered && stored < version);
    version = stored;
  }

  std::string key;
  std::int64_t version = 0;
  std::string value = {};
  bool settled = false;     // `version` is confirmed, and no abandoned request can still use it
  bool unanswered = false;  // some request for this marker has had no response
  bool spent = false;       // a restore has lowered the version since then, so that request could pass for a later one
  bool exclusive = true;    // false: an unanswered request without a marker may write the key at any time
};

// For commits that find their holder's own marker in use, and for entering a double barrier. All holders of a session
// share them, and they end with its lease.
class SpareMarkers {
 public:
  static constexpr const char* kPrefix = "__commits/";

  explicit SpareMarkers(LeaseId lease) : lease_(lease) {}

  std::optional<CommitMarker> take() CONCLAVE_EXCLUDES(mutex_) {
    const MutexGuard lock(mutex_);
    if (idle_.empty() && created_ == kMarkersMax) return std::nullopt;
    // The dot distinguishes the key from that of a lock.
    if (idle_.empty()) return CommitMarker{kPrefix + lease_name(lease_) + '.' + std::to_string(created_++)};
    CommitMarker marker = std::move(idle_.back());
    idle_.pop_back();
    return marker;
  }

  void release(CommitMarker marker) CONCLAVE_EXCLUDES(mutex_) {
    const MutexGuard lock(mutex_);
    if (!marker.spent) idle_.push_back(std::move(marker));
  }

 private:
  static constexpr int kMarkersMax = 256;

  const LeaseId lease_;
  AnnotatedMutex mutex_;
  std::vector<CommitMarker> idle_ CONCLAVE_GUARDED_BY(mutex_);
  int created_ CONCLAVE_GUARDED_BY(mutex_) = 0;
};

}  // namespace conclave::inline v1::internal
