// One immutable state of the registry, with the indexes that blocking queries compare.
#pragma once

#include <absl/container/flat_hash_map.h>

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <set>
#include <span>
#include <string>
#include <vector>

#include "conclave/service_catalog.h"
#include "gateway/definition/definition.h"

namespace gateway {

// Rises with every change, even across a restore. It follows the revision, so it is similar on all gateways.
using Index = std::uint64_t;
Index next_index(Index previous, conclave::Revision revision);

// Consul's default weight is 1, and Conclave's is 100.
inline constexpr int kConsulWeightUnit = 100;
// The divisor that gives the weights in Consul's unit, or 1 if that would change their proportions.
int weight_unit_of(std::span<const conclave::Instance> instances);

struct DefinitionTable {
  using Definitions = std::vector<std::shared_ptr<const StoredDefinition>>;
  std::map<std::string, Definitions> services = {};  // each sorted by ID
  conclave::Revision revision{};                     // zero: the gateway does not follow definitions
  conclave::Revision settled{};  // the record of a definition that was created later may not have arrived yet

  static const std::string& id_of(const Definitions::value_type& definition) { return definition->instance.id; }
  const StoredDefinition* find(const conclave::Instance& named) const;  // or null
};

struct Service {
  std::string name = {};
  std::shared_ptr<const conclave::InstanceList> list = nullptr;
  Index index = 0;                                              // of its last change
  std::shared_ptr<const std::set<std::string>> tags = nullptr;  // of all instances
  int weight_unit = 1;
  // The instances that are still registered, but have left `list`.
  std::shared_ptr<const std::vector<conclave::Instance>> expired = nullptr;

  std::size_t size() const { return list->instances.size() + expired->size(); }
};

class Catalog {
 public:
  Catalog(const conclave::CatalogSnapshot& snapshot, const Catalog* previous,
          std::shared_ptr<const DefinitionTable> definitions = std::make_shared<DefinitionTable>());

  const std::vector<Service>& services() const { return services_; }
  const Service* find(const std::string& name) const;  // the exact name, or else one in another letter case, or null
  const conclave::Instance* find_instance(const conclave::Instance& named) const;  // null if it has expired
  const std::shared_ptr<const DefinitionTable>& definitions() const { return definitions_; }
  Index index() const { return index_; }
  Index index_of(const std::string& name) const;  // for an unknown service, that of the last removal
  conclave::Revision revision() const { return revision_; }
  std::size_t instances() const { return instances_; }  // including expired ones

 private:
  void add(const std::string& name, const std::shared_ptr<const conclave::InstanceList>& list, const Catalog* previous);
  const Service* find_exact(const std::string& name) const;

  std::shared_ptr<const DefinitionTable> definitions_;
  std::vector<Service> services_;
  absl::flat_hash_map<std::string, std::size_t> positions_;  // by name, and by name in lower case
  conclave::Revision revision_;
  Index index_;
  Index removal_index_;
  std::size_t kept_ = 0;  // services that the previous catalog also has
  std::size_t instances_ = 0;
};

}  // namespace gateway
