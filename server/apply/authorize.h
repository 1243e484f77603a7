// Authorization against this member's lease table.
#pragma once

#include "auth/authorize.h"
#include "lease/table.h"

namespace apply {

inline Status authorize(const auth::State& state, const auth::Identity& caller, const auth::Demand& demand,
                        const lease::Table& leases) {
  class Keys final : public auth::LeaseKeys {
   public:
    explicit Keys(const lease::Table& table) : table_(table) {}
    std::optional<Bytes> first_key(int64_t lease, std::string_view from) const override {
      return table_.first_key(lease, from);
    }
    std::vector<int64_t> ids() const override {
      std::vector<int64_t> ids;
      for (const lease::Info& lease : table_.list()) ids.push_back(lease.id);
      return ids;
    }

   private:
    const lease::Table& table_;
  };
  return auth::authorize(state, caller, demand, Keys(leases));
}

}  // namespace apply
