// The hashes that members reported recently, and what follows from them. No clock, network or thread.
#pragma once

#include <compare>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>

#include "member/runtime/stage.h"

namespace member {

// A state that must have the same hash on every member.
struct HashPoint {
  uint64_t index = 0;     // the incremental hash after this log entry; 0: a hash of the rows
  int64_t revision = 0;   // rows: as in mvcc::KvHash
  int64_t compacted = 0;  // rows: as in mvcc::KvHash
  bool of_rows() const { return index == 0; }
  std::string text() const;
  friend auto operator<=>(const HashPoint&, const HashPoint&) = default;
};

struct Electorate {
  uint64_t self = 0;
  std::set<uint64_t> members = {};   // learners included
  std::set<uint64_t> voters = {};    // a majority of these decides
  std::set<uint64_t> diverged = {};  // already known; their hashes support nobody
  std::set<uint64_t> silent = {};    // have not reported lately, so their hashes are not waited for
};

struct HashVerdict {
  std::map<uint64_t, HashPoint> outvoted;  // members that differ from a majority, and where
  std::optional<HashPoint> undecided;      // this member differs from a voter there, and no hash has a majority
  bool deadlocked = false;                 // at such a point, no further hash is expected
  // The newest points at which a majority has this member's hash; 0: none.
  uint64_t verified_index = 0;
  int64_t verified_revision = 0;
  // The same for all voters that are not known to have diverged.
  uint64_t unanimous_index = 0;
  int64_t unanimous_revision = 0;
};

class HashLedger {
 public:
  static constexpr size_t kPointsMax = 8192;  // further ones are dropped until some expire

  void record(uint64_t member, const HashPoint& point, uint64_t hash, Time now);
  void expire(Time before);
  HashVerdict judge(const Electorate& electorate) const;
  // The revision of the newest hash of rows that a member in this state can compute, unless `self` has reported it.
  std::optional<int64_t> missing_rows(uint64_t self, int64_t revision, int64_t compacted) const;

 private:
  struct Reported {
    uint64_t hash = 0;
    Time at{};
  };
  using Reports = std::map<uint64_t, Reported>;  // by member
  static void judge_point(const HashPoint& point, const Reports& reports, const Electorate& electorate,
                          HashVerdict& verdict);

  std::map<HashPoint, Reports> points_;
};

}  // namespace member
