#include "gateway/agent/definition_store.h"

#include <nlohmann/json.hpp>

#include "conclave/lease.h"
#include "conclave/range_pager.h"
#include "conclave/service_record.h"
#include "gateway/support/text.h"

namespace gateway {
namespace {

std::string definition_key(const std::string& id) { return "/gateway/v1/instances/" + id; }
std::string check_key(const std::string& id) { return "/gateway/v1/checks/" + id; }

// A denial here is not the caller's fault.
template <class T>
T as_gateway(conclave::Result<T> result) {
  if (!result && (result.error().code == Code::kPermissionDenied || is_login_failure(result.error())))
    refuse(Code::kInternal, "the gateway's own user cannot read and write /gateway/v1/: " + result.error().message);
  return std::move(result).or_throw();
}

[[noreturn]] void definition_changed(const Definition& definition) {
  refuse(Code::kAborted, "another request changed " + excerpt(definition.instance.id) + " at the same time");
}

std::string encode_definition(const Definition& definition) {
  nlohmann::json value = {
      {"version", 1},
      {"record", nlohmann::json::parse(conclave::encode_service_record(definition.instance).or_throw())},
      {"warning_weight", definition.warning_weight},
      {"maintenance_reason", definition.maintenance_reason},
      {"registered_from", definition.registered_from},
      {"rivals", definition.rivals}};
  if (const auto& check = definition.check) {
    value["check"] = {{"id", check->id},
                      {"name", check->name},
                      {"notes", check->notes},
                      {"ttl_s", check->ttl.count()},
                      {"retention_s", check->retention.count()}};
  }
  return value.dump();
}

StoredDefinition decode_definition(const conclave::KeyValue& kv) try {
  const nlohmann::json value = parse_json(kv.value);
  if (value.at("version") != 1) throw std::runtime_error("its version is not 1");
  const nlohmann::json& record = value.at("record");
  const std::string key =
      conclave::service_record_key({.id = kv.key.substr(definition_key("").size()), .service = record.at("service")});
  Definition definition{.instance = conclave::decode_service_record(key, record.dump()).or_throw(),
                        .warning_weight = value.at("warning_weight"),
                        .maintenance_reason = value.at("maintenance_reason"),
                        .registered_from = value.at("registered_from"),
                        .rivals = value.at("rivals")};
  if (const auto check = value.find("check"); check != value.end()) {
    definition.check = TtlCheck{.id = check->at("id"),
                                .name = check->at("name"),
                                .notes = check->at("notes"),
                                .ttl = std::chrono::seconds(check->at("ttl_s").get<int>()),
                                .retention = std::chrono::seconds(check->at("retention_s").get<int>())};
  }
  return {std::move(definition), kv.mod_revision, kv.lease};
} catch (const std::exception& error) {
  refuse(Code::kDataLoss, "cannot read " + excerpt(kv.key) + "; correct or delete the key: " + excerpt(error.what()));
}

}  // namespace

std::optional<StoredDefinition> DefinitionStore::find(const std::string& id) const {
  const auto kv = as_gateway(client_.get(definition_key(id)));
  return kv ? std::optional(decode_definition(*kv)) : std::nullopt;
}

std::optional<StoredDefinition> DefinitionStore::find_by_check(const std::string& check_id) const {
  const auto owner = as_gateway(client_.get(check_key(check_id)));
  auto found = owner ? find(owner->value) : std::nullopt;
  return found && found->check && found->check->id == check_id ? found : std::nullopt;
}

void DefinitionStore::for_each(const std::function<void(const Definition&)>& visit) const {
  conclave::RangePager pager(client_, {.key = definition_key(""), .prefix = true}, conclave::PageRevision::kLatest);
  while (!pager.done()) {
    for (const conclave::KeyValue& kv : as_gateway(pager.next()).kvs) visit(decode_definition(kv));
  }
}

StoredDefinition DefinitionStore::save(const Definition& definition,
                                       const std::optional<StoredDefinition>& before) const {
  const std::string& id = definition.instance.id;
  const std::string value = encode_definition(definition);
  const auto& check = definition.check;
  conclave::LeaseId lease{};
  conclave::Txn change;
  change.when(conclave::compare::mod_revision(definition_key(id)) ==
              (before ? before->revision : conclave::Revision{}));
  if (check) {
    const auto owner = as_gateway(client_.get(check_key(check->id)));
    if (owner && owner->value != id)
      refuse(Code::kAlreadyExists, "another instance has the CheckID " + excerpt(check->id) + "; use a unique one");
    lease = as_gateway(conclave::grant_lease(client_, check->ttl + check->retention)).id;
    change.when(conclave::compare::mod_revision(check_key(check->id)) ==
                (owner ? owner->mod_revision : conclave::Revision{}));
    change.then(conclave::op::put(check_key(check->id), id, {.lease = lease}));
  }
  if (before && before->check && (!check || check->id != before->check->id))
    change.then(conclave::op::del(check_key(before->check->id)));
  const auto result = client_.commit(change.then(conclave::op::put(definition_key(id), value, {.lease = lease})));
  if (result ? !result->succeeded : result.error().outcome != conclave::Outcome::kMayHaveHappened) release(lease);
  if (!as_gateway(result).succeeded) definition_changed(definition);
  if (before) release(before->lease);
  return {definition, result->revision, lease};
}

void DefinitionStore::renew(const StoredDefinition& stored) const {
  if (stored.lease == conclave::LeaseId{}) return;
  const auto renewed = conclave::keep_lease_alive(client_, stored.lease);
  if (!renewed && renewed.error().code == Code::kNotFound) definition_changed(stored);
  as_gateway(renewed);
}

void DefinitionStore::remove(const StoredDefinition& stored) const {
  const std::string key = definition_key(stored.instance.id);
  conclave::Txn change;
  change.when(conclave::compare::mod_revision(key) == stored.revision).then(conclave::op::del(key));
  if (stored.check) change.then(conclave::op::del(check_key(stored.check->id)));
  if (!as_gateway(client_.commit(change)).succeeded) definition_changed(stored);
  release(stored.lease);
}

// The lease has no keys, and expires by itself if this fails.
void DefinitionStore::release(conclave::LeaseId lease) const {
  if (lease != conclave::LeaseId{}) (void)conclave::revoke_lease(client_, lease);
}

}  // namespace gateway
