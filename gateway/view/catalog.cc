#include "gateway/view/catalog.h"

#include <absl/strings/ascii.h>

#include <algorithm>

namespace gateway {
namespace {

std::shared_ptr<const std::set<std::string>> all_tags(const conclave::InstanceList& list) {
  auto tags = std::make_shared<std::set<std::string>>();
  for (const conclave::Instance& instance : list.instances) tags->insert(instance.tags.begin(), instance.tags.end());
  return tags;
}

}  // namespace

int weight_unit_of(std::span<const conclave::Instance> instances) {
  const auto divisible = [](const conclave::Instance& instance) { return instance.weight % kConsulWeightUnit == 0; };
  return std::ranges::all_of(instances, divisible) ? kConsulWeightUnit : 1;
}

// The steps between two revisions are for changes without a new record, such as the end of expiry protection.
Index next_index(Index previous, conclave::Revision revision) {
  constexpr Index kStepsPerRevision = 100;
  return std::max(previous + 1, static_cast<Index>(number(revision)) * kStepsPerRevision);
}

Catalog::Catalog(const conclave::CatalogSnapshot& snapshot, const Catalog* previous)
    : revision_(snapshot.revision),
      index_(next_index(previous != nullptr ? previous->index_ : 0, revision_)),
      removal_index_(index_) {
  services_.reserve(snapshot.services.size());
  positions_.reserve(snapshot.services.size());
  std::size_t kept = 0;
  for (const auto& [name, list] : snapshot.services) {
    const Service* before = previous != nullptr ? previous->find_exact(name) : nullptr;
    if (before != nullptr) ++kept;
    positions_[name] = services_.size();
    positions_.try_emplace(absl::AsciiStrToLower(name), services_.size());
    const bool unchanged = before != nullptr && before->list == list;
    services_.push_back(unchanged ? *before
                                  : Service{name, list, index_, all_tags(*list), weight_unit_of(list->instances)});
    instances_ += list->instances.size();
  }
  if (previous != nullptr && kept == previous->services_.size()) removal_index_ = previous->removal_index_;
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
