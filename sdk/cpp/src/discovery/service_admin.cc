#include "conclave/service_admin.h"

#include <algorithm>
#include <iterator>
#include <map>
#include <utility>

#include "client/address.h"
#include "client/calls/proxy_reply.h"
#include "codec/json.h"
#include "conclave/range_pager.h"
#include "discovery/record.h"
#include "discovery/service_tables.h"
#include "discovery/validation.h"
#include "runtime/host.h"
#include "runtime/retry.h"

namespace conclave {
inline namespace v1 {

namespace {

constexpr std::int64_t kServiceKeysPerPage = 5000;

// Reads the keys below `prefix` at `revision`, which the first response sets if it is zero.
Result<std::vector<KeyValue>> read_service_keys(const Client& client, const std::string& prefix, Revision& revision,
                                                const CallOptions& call, bool keys_only = false) {
  RangeOptions range{.key = prefix, .prefix = true, .limit = kServiceKeysPerPage, .revision = revision, .call = call};
  range.keys_only = keys_only;
  RangePager pager(client, std::move(range));
  std::vector<KeyValue> keys;
  while (!pager.done()) {
    auto found = pager.next();
    if (!found) return fail(std::move(found.error()));
    revision = found->revision;
    std::ranges::move(found->kvs, std::back_inserter(keys));
  }
  return keys;
}

Result<RegistryListing> read_service_scope(const Client& client, const std::string& registry, const std::string& scope,
                                           const CallOptions& call) {
  Revision revision{};
  auto records = read_service_keys(client, registry + scope, revision, call);
  if (!records) return fail(std::move(records.error()));
  auto overrides = read_service_keys(client, internal::overrides_root(registry) + scope, revision, call);
  if (!overrides) return fail(std::move(overrides.error()));
  RegistryListing listing;
  for (const KeyValue& kv : *records) {
    if (internal::service_in_key(kv.key, registry).empty())
      listing.stray_keys.push_back({kv.key, "the key is not " + registry + "<service>/<id> with a valid service name"});
  }
  std::multimap<std::string, UnreadableRecord> invalid_overrides;  // by service
  for (const KeyValue& kv : *overrides) {
    if (const auto decoded = internal::Override::decode(kv.value); !decoded)
      invalid_overrides.emplace(
          internal::service_in_key(kv.key, internal::overrides_root(registry)),
          UnreadableRecord{kv.key, "invalid override: " + internal::printable_excerpt(decoded.error().message)});
  }
  internal::ServiceTables tables(registry, {.share = 1});
  tables.set(internal::RegistryKeys::kOverrides, std::move(*overrides), {});
  tables.set(internal::RegistryKeys::kRecords, std::move(*records), {});
  const CatalogSnapshot snapshot = tables.publish({}, revision, 0, {});
  std::vector<ServiceInstances>& services = listing.services;
  for (const auto& [name, list] : snapshot.services) {
    services.push_back({.name = name, .instances = list->instances, .unreadable = list->unreadable});
    for (const auto& [key, cause] : tables.table(name).unreadable_causes())
      services.back().unreadable_records.push_back({key, cause});
    for (auto [invalid, end] = invalid_overrides.equal_range(name); invalid != end; ++invalid)
      services.back().unreadable_records.push_back(invalid->second);
  }
  return listing;
}

// Updates a record's copy of its override, because the owner may be stalled, idle or without permission. It leaves a
// record alone that encode_record() cannot reproduce. drain_warning() reports a failure.
void copy_override(const Client& client, const std::string& registry, const std::string& record_key,
                   const std::string& key, const CallOptions& call) {
  constexpr int kAttempts = 3;
  for (int attempt = 0; attempt < kAttempts; ++attempt) {
    const KeyValue record = client.get(record_key, {.call = call}).value_or(std::nullopt).value_or(KeyValue{});
    const auto instance = internal::decode_record(record_key, record.value, registry);
    if (!instance || internal::encode_record(*instance, internal::override_copy(record.value)) != record.value) return;
    const auto read = client.get(key, {.call = call});
    if (!read) return;
    const KeyValue wanted = read->value_or(KeyValue{});
    const std::string value = internal::encode_record(*instance, wanted.value);
    if (value == record.value) return;
    Txn change;
    change.when(compare::mod_revision(key) == wanted.mod_revision)
        .when(compare::mod_revision(record_key) == record.mod_revision)
        .then(op::put(record_key, value, {.ignore_lease = true}));
    if (const auto result = client.commit(change, call); !result || result->succeeded) return;
  }
}

// Sets one field of an instance's override, or removes the field if `value` is null. An empty `field` removes all.
Status set_override_field(const Client& client, const std::string& registry, std::string_view service,
                          std::string_view id, const std::string& field, const internal::Json& value,
                          const CallOptions& call) {
  if (auto valid = internal::check_record_name("service", std::string(service)); !valid) return valid;
  const std::string key = internal::override_prefix(service, registry) + std::string(id);
  const std::string record_key = internal::service_prefix(service, registry) + std::string(id);
  const auto record = client.get(record_key, {.call = call});
  if (!record) return fail(record.error());
  const auto read = client.get(key, {.call = call});
  if (!read) return fail(read.error());
  // An override outlives its instance, and can still be removed then.
  if (!*record && !(*read && value.is_null()))
    return fail(Code::kNotFound,
                "instance " + std::string(service) + "/" + std::string(id) + " is not registered below " + registry);
  const KeyValue stored = read->value_or(KeyValue{.value = "{}"});
  const auto before = internal::Json::parse(field.empty() ? "{}" : internal::strip_padding(stored.value));
  if (!before || !before->is_object())
    return fail(Code::kFailedPrecondition, key + " is not a JSON object; correct or delete it");
  internal::Json::Object fields = before->members();
  std::erase_if(fields, [&](const auto& member) { return member.first == field; });
  if (!value.is_null()) fields.emplace_back(field, value);
  const std::string after = internal::Json(fields).dump();
  // Views ignore an invalid override as a whole, so the change would have no effect.
  if (const auto valid = internal::Override::decode(after); !valid)
    return fail(Code::kFailedPrecondition, key + " is invalid (" + valid.error().message + "); correct or delete it");
  Txn change;
  change.when(compare::mod_revision(key) == stored.mod_revision);
  change.then(fields.empty() ? op::del(key) : op::put(key, after));
  const auto result = client.commit(change, call);
  if (!result) return fail(result.error());
  if (!result->succeeded) return fail(Code::kAborted, "another client changed " + key + " at the same time; try again");
  copy_override(client, registry, record_key, key, call);
  return {};
}

}  // namespace

Result<ServiceAdmin> ServiceAdmin::open(const Client& client, std::string_view prefix) {
  auto registry = internal::normalize_registry_prefix(prefix);
  if (!registry) return fail(std::move(registry.error()));
  ServiceAdmin admin(client);
  admin.prefix_ = std::move(*registry);
  return admin;
}

Result<std::vector<ServiceInstances>> ServiceAdmin::services(const CallOptions& call) const {
  auto found = listing(call);
  if (!found) return fail(std::move(found.error()));
  return std::move(found->services);
}

Result<RegistryListing> ServiceAdmin::listing(const CallOptions& call) const {
  return read_service_scope(client_, prefix_, "", call);
}

Result<ServiceInstances> ServiceAdmin::service(std::string_view name, const CallOptions& call) const {
  if (auto valid = internal::check_record_name("service", std::string(name)); !valid)
    return fail(std::move(valid.error()));
  auto found = read_service_scope(client_, prefix_, std::string(name) + "/", call);
  if (!found) return fail(std::move(found.error()));
  return found->services.empty() ? ServiceInstances{.name = std::string(name)} : std::move(found->services.front());
}

Result<std::vector<StoredOverride>> ServiceAdmin::overrides(std::string_view service, const CallOptions& call) const {
  if (auto valid = internal::check_record_name("service", std::string(service)); !valid && !service.empty())
    return fail(std::move(valid.error()));
  const std::string root = internal::overrides_root(prefix_);
  const std::string scope = service.empty() ? "" : std::string(service) + "/";
  Revision revision{};
  const auto stored = read_service_keys(client_, root + scope, revision, call);
  const auto records =
      stored && !stored->empty() ? read_service_keys(client_, prefix_ + scope, revision, call, true) : stored;
  if (!records) return fail(records.error());
  std::vector<StoredOverride> found;
  for (const KeyValue& kv : *stored) {
    const auto name = internal::parse_record_key(kv.key, root);
    if (!name) continue;  // of another registry
    found.push_back({std::string(name->service), std::string(name->id), kv.value,
                     std::ranges::binary_search(*records, prefix_ + kv.key.substr(root.size()), {}, &KeyValue::key)});
  }
  return found;
}

Status ServiceAdmin::remove_override(std::string_view service, std::string_view id, const CallOptions& call) const {
  return set_override_field(client_, prefix_, service, id, "", {}, call);
}

std::optional<std::string> ServiceAdmin::restart_warning(std::string_view id) {
  if (!internal::is_default_instance_id(id)) return std::nullopt;
  return "the ID looks generated, so the override no longer applies once the instance restarts; register it with a "
         "fixed ID to keep overrides";
}

Status ServiceAdmin::set_draining(std::string_view service, std::string_view id, bool draining,
                                  const CallOptions& call) const {
  return set_override_field(client_, prefix_, service, id, "draining",
                            draining ? internal::Json(true) : internal::Json(), call);
}

Status ServiceAdmin::set_weight(std::string_view service, std::string_view id, std::optional<int> weight,
                                const CallOptions& call) const {
  if (weight && (*weight < 0 || *weight > internal::kWeightMax))
    return fail(Code::kInvalidArgument, "the weight must be from 0 to " + std::to_string(internal::kWeightMax));
  return set_override_field(client_, prefix_, service, id, "weight",
                            weight ? internal::Json(*weight) : internal::Json(), call);
}

std::optional<std::string> ServiceAdmin::drain_warning(std::string_view service, std::string_view id,
                                                       std::chrono::milliseconds grace, const CallOptions& call) const {
  constexpr std::chrono::milliseconds kPoll{25};
  const std::string key = internal::service_prefix(service, prefix_) + std::string(id);
  const std::string override_key = internal::override_prefix(service, prefix_) + std::string(id);
  // A gateway lists an instance that has moved, or a replica, as ID@HOST.
  if (const auto moved = client_.range({.key = key + "@", .prefix = true, .limit = 1, .call = call});
      moved && !moved->kvs.empty())
    return "the override does not apply to " + internal::printable_excerpt(moved->kvs[0].key) +
           ", which registered with the same ID";
  const auto deadline = internal::after(grace);
  while (true) {
    const auto stored = client_.get(key, {.call = call});
    const auto wanted = stored ? client_.get(override_key, {.call = call}) : stored;
    if (!wanted) return "cannot check whether the change has reached " + key + ": " + wanted.error().message;
    if (!*stored) return std::nullopt;
    auto instance = internal::decode_record(key, (*stored)->value, prefix_).value_or(Instance{});
    if (const auto active = internal::Override::decode(*wanted ? (*wanted)->value : "{}")) active->lay_over(instance);
    const auto record = internal::Json::parse((*stored)->value).value_or(internal::Json());
    const bool foreign = !record.has("v") || instance.start.empty();
    if ((foreign || record.has("Addr")) == instance.usable()) return std::nullopt;
    const std::string warning = "callers that read only " + key + ", such as etcd's gRPC resolver, may still " +
                                (instance.usable() ? "skip" : "use") + " the instance: ";
    if (foreign) return warning + "another program owns the record; stop or deregister the instance there";
    if (internal::BootClock::now() >= deadline)
      return warning + "the record was not updated; repeat the change as a user that may write it";
    internal::pause_until(internal::after(kPoll), call.stop);
  }
}

}  // namespace v1
}  // namespace conclave
