// Consul's agent operations for one request. The caller's user writes the service record, under a lease if it has a
// TTL check, and the gateway's user writes the definition.
#pragma once

#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "gateway/agent/definition_store.h"
#include "gateway/agent/ownership.h"
#include "gateway/support/text.h"

namespace gateway {

// All calls block, and throw conclave::Exception. After kAborted, a call can be repeated.
class Agent {
 public:
  Agent(const conclave::Client& own, conclave::Client callers_client, Requester requester, Log log)
      : definitions_(own),
        records_(own, std::move(callers_client)),
        requester_(std::move(requester)),
        log_(std::move(log)) {}

  // An instance that registers again keeps its health and maintenance mode. Unless `replace_checks` is set or the
  // definition has a check, it also keeps its checks.
  void register_service(Definition definition, bool replace_checks);
  void deregister_service(const std::string& id);
  void set_maintenance(const std::string& id, bool enabled, const std::string& reason);
  // `edit` adds the check.
  void register_check(const std::string& id, const std::function<void(Definition&)>& edit);
  // `probed` are the definitions with an active check of this ID.
  void deregister_check(const std::string& check_id, std::vector<StoredDefinition> probed);
  void heartbeat(const std::string& check_id, const conclave::Health& health);
  std::optional<StoredDefinition> find(const std::string& id);

  // The revisions of the last changes, or zero.
  conclave::Revision record_written() const { return records_.written(); }
  conclave::Revision definition_written() const { return definitions_.written(); }

 private:
  std::string qualified_id(const std::string& id) const { return id + "@" + requester_.host; }
  const std::string& stored_id(const std::string& id);  // qualified, if the caller's host has such an instance
  std::vector<StoredDefinition> find_by_check(const std::string& check_id, const std::string& service = "") const;
  std::optional<StoredDefinition> select(std::vector<StoredDefinition> candidates);  // checks the caller's rights
  StoredDefinition require_definition(const std::string& id);
  void refuse_other_replica(const Definition& definition) const;
  void require_access(const Definition& definition) const;
  Record read_own_record(const Definition& definition) const;  // refuses that of another program

  bool may_qualify_beside(const Definition& holder) const {
    return may_qualify_ && holder.registered_from != requester_.host;
  }
  std::vector<StoredDefinition> find_holders(const Definition& claimant) const;  // of its ID or its TTL check's ID
  void claim(Definition& claimant, const Record& record);
  void share(Definition& claimant, const std::vector<StoredDefinition>& holders);  // each side notes the other's user
  [[noreturn]] void refuse_claim(const Definition& claimant, const StoredDefinition& holder);
  void redefine(Definition definition, const std::optional<StoredDefinition>& before, const Record& record);
  void write_record(const StoredDefinition& definition, const Record& before, conclave::LeaseId lease);
  void remove(const StoredDefinition& stored, const Record& record);

  DefinitionStore definitions_;
  RecordStore records_;
  Requester requester_;
  const bool names_service_ = !requester_.service.empty();
  const Log log_;
  std::string stored_id_;  // kept between attempts
  bool may_qualify_ = false;
};

}  // namespace gateway
