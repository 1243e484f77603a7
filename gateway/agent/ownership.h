// The rules for which instance has an ID or a CheckID, and for which instance a request means. They send no requests.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "gateway/access/caller.h"
#include "gateway/agent/record_store.h"

namespace gateway {

struct Requester {
  const Caller& caller;
  std::string host;          // see CallerHosts::name_of()
  std::string service = {};  // if set, the request means an instance of this service

  bool may(conclave::AuthAccess access, const conclave::Instance& instance) const;
  // Prefers a candidate that the caller has `access` to, then one that its user registered, then one from its host.
  // Throws if that leaves several. Without `service`, it ignores those whose `shared_with` lists the user.
  std::optional<StoredDefinition> choose(std::vector<StoredDefinition> candidates, conclave::AuthAccess access) const;
  // Whether two instances can have the same ID or CheckID, because their users tell them apart.
  bool may_share(const Definition& claimant, const Definition& holder) const;
};

// Whether `holder`, whose record is `record`, loses its ID or CheckID to `claimant`. With only active checks, it
// must have failed for `grace`.
bool yields_to(const Definition& claimant, const Definition& holder, const Record& record, std::chrono::seconds grace);
// Whether all active checks have failed for `time`, and now get no response.
bool is_unresponsive(const Definition& definition, std::chrono::seconds time = {});
void add_rival(Definition& holder, const Definition& rival);
void add_sharing_user(Definition& definition, const std::string& user);
void inherit_rivals(Definition& successor, const Definition& holder);

}  // namespace gateway
