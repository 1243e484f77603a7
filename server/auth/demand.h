// The permissions that a request needs.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "api/entry.pb.h"
#include "auth/state.h"

namespace auth {

struct Demand {
  enum class Level : uint8_t { kAnyone, kUser, kRoot };
  struct Keys {
    Access access = Access::kRead;
    Bytes key;
    Bytes range_end;  // in etcd's notation
  };
  // Access to all keys that are attached to a lease.
  struct Lease {
    Access access = Access::kRead;
    int64_t id = 0;
  };

  Level level = Level::kRoot;
  std::vector<Keys> keys = {};
  std::vector<Lease> leases = {};
  bool read_all_leases = false;
  std::optional<std::string> user = {};  // the caller must be this user
  std::optional<std::string> role = {};  // the caller must have this role
};

inline Demand any_user() { return {.level = Demand::Level::kUser}; }
Demand on_keys(Access access, const Bytes& key, const Bytes& range_end);
Demand on_lease(Access access, int64_t id);

Demand demand_of(const etcdserverpb::PutRequest& request);
Demand demand_of(const etcdserverpb::DeleteRangeRequest& request);
Demand demand_of(const etcdserverpb::TxnRequest& request);  // all compares and both branches, at every depth
Demand demand_of(const etcdserverpb::AlarmRequest& request);
Demand demand_of(const conclavepb::Entry& entry);  // a command without a rule of its own needs the root role

}  // namespace auth
