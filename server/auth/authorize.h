// Decides whether a caller has the permissions that a request needs. A pure function of its arguments.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>
#include <vector>

#include "auth/demand.h"
#include "auth/identity.h"
#include "auth/state.h"

namespace auth {

// The lease table, as far as authorization needs it.
class LeaseKeys {
 public:
  virtual ~LeaseKeys() = default;
  virtual std::optional<Bytes> first_key(int64_t lease, std::string_view from) const = 0;  // the smallest >= `from`
  virtual std::vector<int64_t> ids() const = 0;
};

// Always succeeds while authentication is disabled. Fails with kUserEmpty, kInvalidToken or kPermissionDenied.
Status authorize(const State& state, const Identity& caller, const Demand& demand, const LeaseKeys& leases);

}  // namespace auth
