#include "gateway/agent/ownership.h"

#include <absl/time/clock.h>

#include <tuple>

#include "conclave/service_record.h"
#include "gateway/support/text.h"
#include "probe/runner.h"

namespace gateway {
namespace {

void add_rival_host(Definition& holder, const std::string& host) {
  constexpr std::size_t kRivalsMax = 32;
  if (host == holder.instance.address || host == holder.registered_from || std::ranges::count(holder.rivals, host) != 0)
    return;
  if (holder.rivals.size() >= kRivalsMax) holder.rivals.erase(holder.rivals.begin());
  holder.rivals.push_back(host);
}

}  // namespace

bool Requester::may(conclave::AuthAccess access, const conclave::Instance& instance) const {
  return caller.may(access, conclave::service_record_key(instance), false);
}

std::optional<StoredDefinition> Requester::choose(std::vector<StoredDefinition> candidates,
                                                  conclave::AuthAccess access) const {
  std::erase_if(candidates, [&](const Definition& one) {
    return service.empty() ? std::ranges::count(one.shared_with, caller.credentials.user) != 0
                           : one.instance.service != service;
  });
  if (candidates.empty()) return std::nullopt;
  const auto rank = [&](const Definition& one) {
    // A definition without a user, from before users were stored or enabled, may well be the caller's.
    return std::tuple(may(access, one.instance), one.registered_by == caller.credentials.user,
                      one.registered_by.empty(), one.registered_from == host);
  };
  const StoredDefinition& best = *std::ranges::max_element(candidates, {}, rank);
  if (may(access, best.instance) && std::ranges::count(candidates, rank(best), rank) > 1)
    refuse(Code::kAlreadyExists,
           "several instances have this ID or CheckID; if their services differ, add ?service=NAME");
  return best;
}

bool Requester::may_share(const Definition& claimant, const Definition& holder) const {
  return holder.instance.service != claimant.instance.service &&
         (!may(conclave::AuthAccess::kWrite, holder.instance) ||
          (!holder.registered_by.empty() && holder.registered_by != claimant.registered_by));
}

bool yields_to(const Definition& claimant, const Definition& holder, const Record& record, std::chrono::seconds grace) {
  const conclave::Instance& now = claimant.instance;
  const conclave::Instance& old = holder.instance;
  if (now.service == old.service && now.address == old.address && (now.id == old.id || now.port == old.port))
    return true;  // it has restarted
  if (holder.checks.empty() || record.is_foreign()) return true;
  return holder.checks.ttl ? !record.exists() : is_unresponsive(holder, grace);
}

bool is_unresponsive(const Definition& definition, std::chrono::seconds time) {
  const auto since = time.count() == 0 ? INT64_MAX : absl::ToUnixMillis(absl::Now() - absl::FromChrono(time));
  return std::ranges::all_of(definition.checks.active, [&](const ActiveCheck& check) {
    return check.failing_since_ms != 0 && check.failing_since_ms <= since && !probe::is_response(check.health);
  });
}

// The address of an instance may be a host name, or differ from the source of its requests, so both count.
void add_rival(Definition& holder, const Definition& rival) {
  add_rival_host(holder, rival.instance.address);
  add_rival_host(holder, rival.registered_from);
}

// A full list stays as it is, so that identical registrations still write nothing.
void add_sharing_user(Definition& definition, const std::string& user) {
  constexpr std::size_t kUsersMax = 32;
  auto& users = definition.shared_with;
  if (!user.empty() && user != definition.registered_by && users.size() < kUsersMax &&
      std::ranges::count(users, user) == 0)
    users.insert(std::ranges::upper_bound(users, user), user);
}

void inherit_rivals(Definition& successor, const Definition& holder) {
  for (const std::string& user : holder.shared_with) add_sharing_user(successor, user);
  for (const std::string& host : holder.rivals) add_rival_host(successor, host);
  if (holder.instance.address != successor.instance.address) add_rival(successor, holder);
}

}  // namespace gateway
