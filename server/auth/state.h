// One version of the replicated users and roles. Immutable, so any thread may read it; a change makes a new State.
#pragma once

#include <algorithm>
#include <cstdint>
#include <memory>
#include <string_view>
#include <vector>

#include "api/auth_state.pb.h"
#include "auth/key_ranges.h"
#include "base/result.h"

namespace auth {

inline constexpr const char* kRoot = "root";  // the name of both the user and the role
inline constexpr size_t kNameBytesMax = 1024;
inline constexpr size_t kStateBytesMax = 4 << 20;

using User = conclavepb::StoredAuth::User;
using Role = conclavepb::StoredAuth::Role;
enum class Access : uint8_t { kRead, kWrite };

class State;
using StatePtr = std::shared_ptr<const State>;

class State {
 public:
  // Empty bytes are the state of a cluster that has never had an auth change.
  static Result<StatePtr> parse(std::string_view bytes);
  explicit State(conclavepb::StoredAuth stored);

  const conclavepb::StoredAuth& stored() const { return stored_; }
  bool enabled() const { return stored_.enabled(); }
  uint64_t revision() const { return stored_.revision(); }
  // True from the first change on. The data then needs a release that reads format 2.
  bool in_use() const { return revision() > 1; }

  const User* user(std::string_view name) const;
  const Role* role(std::string_view name) const;
  // An interval that contains `key` and on which one of the user's roles grants `access`, or null.
  const Interval* granted(const User& user, Access access, std::string_view key) const;

 private:
  struct Grants {
    KeyRanges read;
    KeyRanges write;
  };
  conclavepb::StoredAuth stored_;
  std::vector<Grants> grants_;  // parallel to stored_.roles()
};

bool has_role(const User& user, std::string_view role);

// The position of `name` in a sorted list of users or roles, or the position at which it belongs.
template <class List>
auto position_of(List& list, std::string_view name) {
  return std::lower_bound(list.begin(), list.end(), name,
                          [](const auto& item, std::string_view wanted) { return item.name() < wanted; });
}

}  // namespace auth
