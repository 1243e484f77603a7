// Alarms of the cluster: a set of (member, kind), changed by entries only. Space and damage are watched outside of
// apply, which raises and clears them by an entry, so that every member refuses from the same entry on.
#pragma once

#include <map>
#include <utility>
#include <vector>

#include "api/rpc.pb.h"
#include "base/bytes.h"
#include "base/result.h"

namespace apply {

inline constexpr const char* kErrorNoSpace = "etcdserver: mvcc: database space exceeded";
inline constexpr const char* kErrorCorrupt = "etcdserver: corrupt cluster";
inline constexpr const char* kErrorTooManyAlarms = "etcdserver: too many alarms";

inline constexpr size_t kAlarmsMax = 1024;  // members that do not exist may be named, as in etcd

// The kind under which a diverged member is recorded. Clients see it as CORRUPT. Every release stores a kind without a
// name and refuses nothing for it, so the other members keep writing and a mixed cluster applies the same entries.
inline constexpr auto kDivergedAlarm = static_cast<etcdserverpb::AlarmType>(1002);

inline etcdserverpb::AlarmType public_kind(etcdserverpb::AlarmType kind) {
  return kind == kDivergedAlarm ? etcdserverpb::CORRUPT : kind;
}

bool contains(const std::vector<etcdserverpb::AlarmMember>& alarms, uint64_t member, etcdserverpb::AlarmType kind);

class Alarms {
 public:
  // Of Alarms::serialize(); empty: none. kDataLoss: these are no alarms.
  static Result<Alarms> parse(const Bytes& stored);
  Bytes serialize() const;  // an AlarmResponse without header

  // As etcd's: ACTIVATE answers the alarm, also when it was set before; DEACTIVATE only one that was set; GET those of
  // the kind, NONE: all. Sorted by member, then kind.
  Result<etcdserverpb::AlarmResponse> apply(const etcdserverpb::AlarmRequest& request, bool by_server = false);

  bool no_space() const { return has(etcdserverpb::NOSPACE); }
  bool corrupt() const { return has(etcdserverpb::CORRUPT); }
  std::vector<etcdserverpb::AlarmMember> list() const;
  // Those that a server raised and no operator activated. This only guides their clearing and never affects apply: an
  // older release forgets it, and the alarm then stays until it is disarmed.
  std::vector<etcdserverpb::AlarmMember> automatic() const;

  friend bool operator==(const Alarms&, const Alarms&) = default;

 private:
  bool has(int kind) const;
  // (member, kind) -> automatic. A number that has no name yet is kept, too.
  std::map<std::pair<uint64_t, int>, bool> set_;
};

}  // namespace apply
