// Keeps definitions in the cluster, where every gateway finds them. docs/internals/format-gateway.md has the format.
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <utility>

#include "conclave/client.h"
#include "gateway/agent/definition.h"

namespace gateway {

struct StoredDefinition : Definition {
  conclave::Revision revision{};
  conclave::LeaseId lease{};
};

// All calls block, and throw conclave::Exception. kAborted: the definition is no longer the one that was read.
class DefinitionStore {
 public:
  explicit DefinitionStore(conclave::Client client) : client_(std::move(client)) {}

  std::optional<StoredDefinition> find(const std::string& id) const;
  std::optional<StoredDefinition> find_by_check(const std::string& check_id) const;
  void for_each(const std::function<void(const Definition&)>& visit) const;

  StoredDefinition save(const Definition& definition, const std::optional<StoredDefinition>& before) const;
  void renew(const StoredDefinition& stored) const;
  void remove(const StoredDefinition& stored) const;

 private:
  void release(conclave::LeaseId lease) const;

  const conclave::Client client_;
};

}  // namespace gateway
