// Finds instances whose address and port have passed to another service, which would then pass their checks.
#pragma once

#include <absl/container/flat_hash_map.h>
#include <absl/functional/function_ref.h>

#include <cstdint>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "gateway/view/catalog.h"

namespace gateway {

// A process may register this long before or after it begins to respond.
inline constexpr std::int64_t kStartupMs = 60'000;

struct PortUse {
  const conclave::Instance* successor = nullptr;  // has taken the address and port
  std::vector<std::string> shared_with = {};      // the new value of ActiveCheck::port_shared_with
};

// An index of one catalog, which must outlive it. It sends no requests and reads no clock.
class AddressReuse {
 public:
  AddressReuse(const Catalog& catalog, std::int64_t now_ms);

  PortUse judge(const Definition& definition) const;  // of the catalog, with only active checks

 private:
  struct Occupant {
    const conclave::Instance* instance;
    const Definition* definition;  // null without a check that the gateway knows
  };

  std::vector<Occupant> neighbors_of(const Definition& definition) const;  // at its address and port
  bool has_peer(const Definition& definition, bool any_id, absl::FunctionRef<bool(const Definition&)> matches) const;
  bool follows(const Definition* definition, const Definition& earlier) const;
  bool has_made_way(const Definition& former, const Definition& next, const Definition& old, bool any_id) const;
  bool have_swapped(const Definition* next, const Definition& old) const;
  bool supersedes(const Occupant& newcomer, const Definition& old) const;

  const std::int64_t now_ms_;
  absl::flat_hash_map<std::pair<std::string_view, int>, std::vector<Occupant>> occupants_;  // by address and port
  absl::flat_hash_map<std::string_view, std::vector<const Definition*>> services_;
};

}  // namespace gateway
