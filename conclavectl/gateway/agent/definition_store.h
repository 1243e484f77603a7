// Keeps definitions in the cluster, where every gateway finds them.
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "conclave/client.h"
#include "gateway/definition/definition.h"

namespace gateway {

// All calls block, and throw conclave::Exception. kAborted: the definition is no longer the one that was read.
class DefinitionStore {
 public:
  using Filter = std::function<bool(const conclave::Instance&)>;  // gets only the service and the ID

  explicit DefinitionStore(conclave::Client client) : client_(std::move(client)) {}

  std::vector<StoredDefinition> find(const std::string& id) const;  // one for each service that uses the ID
  // Those of the form `ID@HOST`: all for `host`, and a few others.
  std::vector<StoredDefinition> find_replicas(const std::string& id, const std::string& host) const;
  // Finds TTL checks. Of the scoped definitions, it reads only those that are `wanted`.
  std::vector<StoredDefinition> find_by_check(const std::string& check_id, const Filter& wanted) const;
  std::optional<StoredDefinition> reload(const Definition& definition) const;
  void for_each(const std::function<void(const Definition&)>& visit) const;

  // Writes nothing if nothing changes. The keys that `before` does not have must be free, and the service record
  // must still have `record_revision`.
  StoredDefinition save(const Definition& definition, const std::optional<StoredDefinition>& before,
                        std::optional<conclave::Revision> record_revision = std::nullopt);
  void renew(const StoredDefinition& stored) const;
  void remove(const StoredDefinition& stored);

  conclave::Revision written() const { return written_; }  // of the last change, or zero

 private:
  std::vector<conclave::KeyValue> read(const std::string& key, const std::string& scoped_prefix) const;
  std::optional<StoredDefinition> get(const std::string& key) const;
  void release(conclave::LeaseId lease) const;

  const conclave::Client client_;
  conclave::Revision written_{};
};

}  // namespace gateway
