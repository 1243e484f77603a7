#include "gateway/view/catalog.h"

#include <absl/strings/ascii.h>

#include <algorithm>
#include <utility>

namespace gateway {
namespace {

const conclave::Instance* find_in(const conclave::InstanceList& list, const std::string& id) {
  const auto found = std::ranges::lower_bound(list.instances, id, {}, &conclave::Instance::id);
  return found != list.instances.end() && found->id == id ? &*found : nullptr;
}

std::vector<conclave::Instance> expired_of(const std::string& name, const conclave::InstanceList& list,
                                           const DefinitionTable& table) {
  std::vector<conclave::Instance> expired;
  const auto found = table.services.find(name);
  if (found == table.services.end()) return expired;
  for (const auto& definition : found->second) {
    if (!definition->checks.empty() && definition->created <= table.settled &&
        find_in(list, definition->instance.id) == nullptr)
      expired.push_back(definition->expired());
  }
  return expired;
}

// Each registration of an expired instance has a new start time.
bool is_same_registration(const conclave::Instance& a, const conclave::Instance& b) {
  return a.id == b.id && a.started_ms == b.started_ms && a.draining == b.draining;
}

}  // namespace

const StoredDefinition* DefinitionTable::find(const conclave::Instance& named) const {
  const auto service = services.find(named.service);
  if (service == services.end()) return nullptr;
  const auto found = std::ranges::lower_bound(service->second, named.id, {}, id_of);
  return found != service->second.end() && id_of(*found) == named.id ? found->get() : nullptr;
}

int weight_unit_of(std::span<const conclave::Instance> instances) {
  const auto divisible = [](const conclave::Instance& instance) { return instance.weight % kConsulWeightUnit == 0; };
  return std::ranges::all_of(instances, divisible) ? kConsulWeightUnit : 1;
}

// The steps between two revisions are for changes without a new record, such as the end of expiry protection.
Index next_index(Index previous, conclave::Revision revision) {
  constexpr Index kStepsPerRevision = 100;
  return std::max(previous + 1, static_cast<Index>(number(revision)) * kStepsPerRevision);
}

Catalog::Catalog(const conclave::CatalogSnapshot& snapshot, const Catalog* previous,
                 std::shared_ptr<const DefinitionTable> definitions)
    : definitions_(std::move(definitions)),
      revision_(snapshot.revision),
      index_(next_index(previous != nullptr ? previous->index_ : 0, revision_)),
      removal_index_(index_) {
  static const auto no_instances = std::make_shared<const conclave::InstanceList>();
  services_.reserve(snapshot.services.size());
  positions_.reserve(snapshot.services.size());
  for (const auto& [name, list] : snapshot.services) add(name, list, previous);
  for (const auto& [name, defined] : definitions_->services) {
    if (find(name) == nullptr) add(name, no_instances, previous);  // it must not hide a live one in another case
  }
  if (previous == nullptr || kept_ != previous->services_.size()) return;
  removal_index_ = previous->removal_index_;
  if (std::ranges::count(services_, index_, &Service::index) == 0) index_ = previous->index_;
}

void Catalog::add(const std::string& name, const std::shared_ptr<const conclave::InstanceList>& list,
                  const Catalog* previous) {
  const Service* before = previous != nullptr ? previous->find_exact(name) : nullptr;
  bool unchanged = before != nullptr && before->list == list;
  std::vector<conclave::Instance> expired;
  if (!unchanged || previous->definitions_ != definitions_) {
    expired = expired_of(name, *list, *definitions_);
    if (expired.empty() && list->instances.empty() && list->unreadable == 0) return;
    unchanged = unchanged && std::ranges::equal(expired, *before->expired, is_same_registration);
  }
  if (before != nullptr) ++kept_;
  positions_[name] = services_.size();
  positions_.try_emplace(absl::AsciiStrToLower(name), services_.size());
  if (unchanged) {
    services_.push_back(*before);
  } else {
    auto tags = std::make_shared<std::set<std::string>>();
    for (const auto* part : {&list->instances, &std::as_const(expired)}) {
      for (const conclave::Instance& instance : *part) tags->insert(instance.tags.begin(), instance.tags.end());
    }
    services_.push_back({name, list, index_, tags, weight_unit_of(list->instances),
                         std::make_shared<const std::vector<conclave::Instance>>(std::move(expired))});
  }
  instances_ += services_.back().size();
}

const conclave::Instance* Catalog::find_instance(const conclave::Instance& named) const {
  const Service* service = find_exact(named.service);
  return service != nullptr ? find_in(*service->list, named.id) : nullptr;
}

const Service* Catalog::find(const std::string& name) const {
  auto found = positions_.find(name);
  if (found == positions_.end()) found = positions_.find(absl::AsciiStrToLower(name));
  return found == positions_.end() ? nullptr : &services_[found->second];
}

const Service* Catalog::find_exact(const std::string& name) const {
  const Service* service = find(name);
  return service != nullptr && service->name == name ? service : nullptr;
}

Index Catalog::index_of(const std::string& name) const {
  const Service* service = find(name);
  return service != nullptr ? service->index : removal_index_;
}

}  // namespace gateway
