// Finds instances whose address and port have passed to another service, which would then pass their checks.
#pragma once

#include <absl/container/flat_hash_map.h>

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
  std::vector<std::string> shared_with = {};      // the new value of Definition::port_shared_with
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
  const std::vector<const Definition*>& namesakes_of(const Definition& definition) const;
  bool follows(const Definition* definition, const Definition& earlier) const;
  bool was_vacated(const Definition& former, const Definition& old) const;
  bool supersedes(const Occupant& newcomer, const Definition& old) const;

  const std::int64_t now_ms_;
  absl::flat_hash_map<std::pair<std::string_view, int>, std::vector<Occupant>> occupants_;  // by address and port
  // By service and plain ID.
  absl::flat_hash_map<std::pair<std::string_view, std::string>, std::vector<const Definition*>> namesakes_;
};

}  // namespace gateway
