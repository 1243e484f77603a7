// Consul's agent operations for one request. The caller's user writes the service record, under a lease if it has a
// TTL check, and the gateway's user writes the definition.
#pragma once

#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "gateway/access/caller.h"
#include "gateway/agent/definition_store.h"
#include "gateway/agent/ownership.h"
#include "gateway/support/text.h"

namespace gateway {

// All calls block, and throw conclave::Exception. After kAborted, a call can be repeated.
class Agent {
 public:
  Agent(const conclave::Client& own, conclave::Client callers_client, const Caller& caller, Requester requester,
        Log log)
      : definitions_(own),
        records_(own, std::move(callers_client)),
        caller_(caller),
        requester_(std::move(requester)),
        log_(std::move(log)) {}

  // An instance that registers again keeps its health and maintenance mode. Unless `replace_checks` is set, it also
  // keeps its separate checks, and all checks if the definition has none.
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
  using Definitions = std::vector<StoredDefinition>;

  bool may(conclave::AuthAccess access, const conclave::Instance& instance) const;
  void require_access(const Definition& definition) const;
  Record read_own_record(const Definition& definition) const;  // refuses that of another program
  Definitions find_with_replicas(const std::string& id) const;
  Definitions find_by_check(const std::string& check_id, const std::string& service = "") const;
  // Of the ID or the TTL check's ID of `claimant`, whose record is `record`.
  std::vector<Holder> find_holders(Intent intent, const Definition& claimant, const Record& record) const;
  Decision resolve(IdRequest request, const std::vector<Holder>& holders);  // stores the marks; throws a refusal
  std::optional<StoredDefinition> select(Intent intent, const std::string& id, Definitions candidates);
  StoredDefinition require_definition(const std::string& id);

  // Returns false, and stores no registration, if the instance must register as `ID@HOST`.
  bool register_as(Intent intent, Definition definition, bool replace_checks);
  void redefine(const Definition& definition, const StoredDefinition& before, const Record& record);
  void store(Decision granted, const std::optional<StoredDefinition>& before, const Record& record);
  void write_record(const StoredDefinition& definition, const Record& before, conclave::LeaseId lease);
  void remove(const StoredDefinition& stored, const Record& record);

  DefinitionStore definitions_;
  RecordStore records_;
  const Caller& caller_;
  const Requester requester_;
  const Log log_;
  std::optional<conclave::Instance> selected_;  // a repeated removal must not select the next candidate
};

}  // namespace gateway
