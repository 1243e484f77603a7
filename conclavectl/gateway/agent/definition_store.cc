#include "gateway/agent/definition_store.h"

#include <set>

#include "conclave/lease.h"
#include "conclave/range_pager.h"
#include "conclave/service_record.h"
#include "gateway/definition/format.h"
#include "gateway/support/text.h"

namespace gateway {
namespace {

// A denial here is not the caller's fault.
template <class T>
T as_gateway(conclave::Result<T> result) {
  if (!result && (result.error().code == Code::kPermissionDenied || is_login_failure(result.error())))
    refuse(Code::kInternal, "the gateway's own user cannot read and write /gateway/v1/: " + result.error().message);
  return std::move(result).or_throw();
}

std::set<std::string> keys_of(const Definition& definition) {
  std::set<std::string> keys = {definition_key(definition)};
  if (const auto& check = definition.checks.ttl)
    keys.insert(check_key(check->id, definition.scoped, definition.instance.service));
  return keys;
}

std::chrono::seconds lifetime_of(const Definition& definition) {
  const auto& check = definition.checks.ttl;
  return check ? check->ttl + check->retention : std::chrono::seconds(0);
}

}  // namespace

std::vector<conclave::KeyValue> DefinitionStore::read(const std::string& key, const std::string& scoped_prefix) const {
  const auto result = as_gateway(client_.commit(
      conclave::Txn().then(conclave::op::get(key), conclave::op::range({.key = scoped_prefix, .prefix = true}))));
  std::vector<conclave::KeyValue> kvs;
  for (const conclave::OpResult& part : result.results) std::ranges::copy(part.range()->kvs, std::back_inserter(kvs));
  return kvs;
}

std::optional<StoredDefinition> DefinitionStore::get(const std::string& key) const {
  const auto kv = as_gateway(client_.get(key));
  return kv ? std::optional(decode_definition(*kv)) : std::nullopt;
}

std::vector<StoredDefinition> DefinitionStore::find(const std::string& id) const {
  std::vector<StoredDefinition> found;
  for (const auto& kv : read(definition_key(id, false, ""), definition_key(id, true, "")))
    found.push_back(decode_definition(kv));
  std::erase_if(found, [&](const Definition& definition) { return definition.instance.id != id; });
  return found;
}

std::vector<StoredDefinition> DefinitionStore::find_replicas(const std::string& id, const std::string& host) const {
  constexpr std::int64_t kOthersMax = 8;
  const auto listed =
      as_gateway(client_.range({.key = definition_key(id + "@", false, ""), .prefix = true, .limit = kOthersMax}));
  std::vector<StoredDefinition> found;
  for (const auto& kv : listed.kvs) found.push_back(decode_definition(kv));
  if (listed.more) {
    std::erase_if(found, [&](const Definition& one) { return one.registered_from == host; });
    std::ranges::move(find(id + "@" + host), std::back_inserter(found));
  }
  std::erase_if(found, [&](const Definition& one) { return one.instance.id == id || one.plain_id() != id; });
  return found;
}

std::vector<StoredDefinition> DefinitionStore::find_by_check(const std::string& check_id, const Filter& wanted) const {
  const std::string prefix = check_key(check_id, true, "");
  std::vector<StoredDefinition> found;
  for (const auto& kv : read(check_key(check_id, false, ""), prefix)) {
    const bool scoped = kv.key.starts_with(prefix);
    const std::string service = scoped ? kv.key.substr(prefix.size()) : "";
    if (scoped && !wanted({.id = kv.value, .service = service})) continue;
    auto owner = get(definition_key(kv.value, scoped, service));
    if (owner && keys_of(*owner).contains(kv.key)) {
      found.push_back(std::move(*owner));
    } else {  // the key of a definition that an operator has deleted would block the CheckID
      as_gateway(client_.commit(conclave::Txn()
                                    .when(conclave::compare::mod_revision(kv.key) == kv.mod_revision)
                                    .then(conclave::op::del(kv.key))));
    }
  }
  return found;
}

std::optional<StoredDefinition> DefinitionStore::reload(const Definition& definition) const {
  for (StoredDefinition& found : find(definition.instance.id)) {
    if (found.instance.service == definition.instance.service) return std::move(found);
  }
  return std::nullopt;
}

void DefinitionStore::for_each(const std::function<void(const Definition&)>& visit) const {
  conclave::RangePager pager(client_, {.key = kDefinitionPrefix, .prefix = true}, conclave::PageRevision::kLatest);
  while (!pager.done()) {
    for (const conclave::KeyValue& kv : as_gateway(pager.next()).kvs) visit(decode_definition(kv));
  }
}

StoredDefinition DefinitionStore::save(const Definition& definition, const std::optional<StoredDefinition>& before,
                                       std::optional<conclave::Revision> record_revision) {
  const std::string key = definition_key(definition);
  const std::string value = encode_definition(definition);
  const bool keeps_lease = before && lifetime_of(*before) == lifetime_of(definition) &&
                           (before->lease != conclave::LeaseId{}) == definition.checks.ttl.has_value();
  if (keeps_lease && before->scoped == definition.scoped && encode_definition(*before) == value)
    return {definition, before->created, before->revision, before->lease};
  conclave::LeaseId granted{};
  if (!keeps_lease && definition.checks.ttl)
    granted = as_gateway(conclave::grant_lease(client_, lifetime_of(definition))).id;
  const conclave::LeaseId lease = keeps_lease ? before->lease : granted;

  conclave::Txn change;
  if (record_revision)
    change.when(conclave::compare::mod_revision(conclave::service_record_key(definition.instance)) == *record_revision);
  std::set<std::string> obsolete;
  if (before) {
    obsolete = keys_of(*before);
    change.when(conclave::compare::mod_revision(definition_key(*before)) == before->revision);
  }
  for (const std::string& own : keys_of(definition)) {
    if (obsolete.erase(own) == 0) change.when(conclave::compare::missing(own));
    change.then(conclave::op::put(own, own == key ? value : definition.instance.id, {.lease = lease}));
  }
  for (const std::string& old : obsolete) change.then(conclave::op::del(old));
  const auto result = client_.commit(change);
  if (result ? !result->succeeded : result.error().outcome != conclave::Outcome::kMayHaveHappened) release(granted);
  if (!as_gateway(result).succeeded) refuse_concurrent_change(definition.instance.id);
  if (before && !keeps_lease) release(before->lease);
  written_ = result->revision;
  return {definition, before && before->scoped == definition.scoped ? before->created : written_, written_, lease};
}

void DefinitionStore::renew(const StoredDefinition& stored) const {
  if (stored.lease == conclave::LeaseId{}) return;
  const auto renewed = conclave::keep_lease_alive(client_, stored.lease);
  if (!renewed && renewed.error().code == Code::kNotFound) refuse_concurrent_change(stored.instance.id);
  as_gateway(renewed);
}

void DefinitionStore::remove(const StoredDefinition& stored) {
  conclave::Txn change;
  change.when(conclave::compare::mod_revision(definition_key(stored)) == stored.revision);
  for (const std::string& key : keys_of(stored)) change.then(conclave::op::del(key));
  const auto result = as_gateway(client_.commit(change));
  if (!result.succeeded) refuse_concurrent_change(stored.instance.id);
  written_ = result.revision;
  release(stored.lease);
}

// The lease has no keys, and expires by itself if this fails.
void DefinitionStore::release(conclave::LeaseId lease) const {
  if (lease != conclave::LeaseId{}) (void)conclave::revoke_lease(client_, lease);
}

}  // namespace gateway
