// Consul's agent operations for one caller. The caller's user writes the service record, under a lease with the check's
// TTL, and the gateway's user writes the definition.
#pragma once

#include <optional>
#include <string>
#include <utility>

#include "gateway/access/caller.h"
#include "gateway/agent/definition_store.h"

namespace gateway {

// All calls block, and throw conclave::Exception. After kAborted, a call can be repeated.
class Agent {
 public:
  Agent(conclave::Client own, const Caller& caller, conclave::Client callers_client, std::string host)
      : own_(std::move(own)),
        definitions_(own_),
        caller_(caller),
        client_(std::move(callers_client)),
        host_(std::move(host)) {}

  // An instance that registers again keeps its health and maintenance mode. Unless `replace_check` is set or the
  // definition has a check, it also keeps its check.
  void register_service(Definition definition, bool replace_check);
  void deregister_service(const std::string& id);
  void set_maintenance(const std::string& id, bool enabled, const std::string& reason);
  void register_check(const std::string& id, const TtlCheck& check);
  void deregister_check(const std::string& check_id);
  void heartbeat(const std::string& check_id, conclave::Health health);

  conclave::Revision written() const { return written_; }  // of the last change to a record, or zero

 private:
  struct Record {
    conclave::Instance instance = {};
    conclave::Revision revision{};  // zero: there is none
    conclave::LeaseId lease{};
    std::string value = {};
    bool exists() const { return revision != conclave::Revision{}; }
    bool is_foreign() const;
  };

  void claim_id(const Definition& claimant, const StoredDefinition& holder) const;
  void refuse_rival(const Definition& definition) const;
  StoredDefinition require_definition(const std::string& id) const;
  Record read_record(const Definition& definition) const;      // also checks the caller's permissions
  Record read_own_record(const Definition& definition) const;  // refuses that of another program
  void redefine(const Definition& definition, const std::optional<StoredDefinition>& before);
  void write_record(const StoredDefinition& definition, const Record& before, const conclave::Health& health,
                    conclave::LeaseId lease);
  void withdraw(const Definition& definition, Record record);
  void commit(const std::string& key, conclave::Revision expected, conclave::Op change);

  const conclave::Client own_;
  const DefinitionStore definitions_;
  const Caller& caller_;
  const conclave::Client client_;
  const std::string host_;  // the caller's; see CallerHosts::name_of()
  conclave::Revision written_{};
};

}  // namespace gateway
