// Leases and their keys.
#include <algorithm>
#include <charconv>

#include "conclave/cluster_admin.h"
#include "conclave/lease.h"
#include "console/backend/api.h"

namespace console {
namespace {

constexpr std::size_t kLeasesPerPage = 50;
constexpr std::size_t kLeaseKeysMax = 200;

conclave::LeaseId lease_parameter(const Call& call) {
  const std::string text = call.parameters.text("id");
  std::uint64_t id = 0;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), id, 16);
  if (error != std::errc{} || end != text.data() + text.size())
    throw ApiError(HttpStatus::kBadRequest, "a lease ID has 1 to 16 hexadecimal digits");
  return conclave::LeaseId{static_cast<std::int64_t>(id)};
}

Json get_leases(const Call& call) {
  std::vector<conclave::LeaseId> ids = conclave::ClusterAdmin(call.client).leases().or_throw();
  std::ranges::sort(ids);
  const auto first = static_cast<std::size_t>(call.parameters.integer("offset", 0));
  Json leases = Json::array();
  for (std::size_t at = first; at < ids.size() && at - first < kLeasesPerPage; ++at) {
    auto read = conclave::lease_time_to_live(call.client, ids[at]);
    if (!read && read.error().code == conclave::Code::kNotFound) continue;  // it has just ended
    const conclave::LeaseInfo info = std::move(read).or_throw();
    leases.push_back({{"id", lease_text(ids[at])}, {"remaining", info.remaining.count()}, {"ttl", info.ttl.count()}});
  }
  return {{"total", ids.size()}, {"leases", leases}};
}

Json get_lease(const Call& call) {
  const auto info = conclave::lease_time_to_live(call.client, lease_parameter(call), {.keys = true}).or_throw();
  Json keys = Json::array();
  for (std::size_t at = 0; at < std::min(info.keys.size(), kLeaseKeysMax); ++at)
    keys.push_back(encode_key(info.keys[at]));
  return {{"remaining", info.remaining.count()},
          {"ttl", info.ttl.count()},
          {"key_count", info.keys.size()},
          {"keys", keys}};
}

Json revoke_one_lease(const Call& call) {
  conclave::revoke_lease(call.client, lease_parameter(call)).or_throw();
  return Json::object();
}

}  // namespace

std::vector<Route> lease_routes() {
  return {{"/api/leases", RouteKind::kRead, get_leases},
          {"/api/lease", RouteKind::kRead, get_lease},
          {"/api/lease/revoke", RouteKind::kWrite, revoke_one_lease}};
}

}  // namespace console
