#include "discovery/record.h"

#include <algorithm>
#include <utility>

#include "client/address.h"
#include "codec/json.h"
#include "conclave/text.h"
#include "discovery/foreign_record.h"

namespace conclave {
inline namespace v1 {

std::string_view to_string(HealthLevel level) noexcept {
  if (level == HealthLevel::kPassing) return "passing";
  return level == HealthLevel::kWarning ? "warning" : "critical";
}

std::string Instance::host_port() const {
  const bool ipv6 = address.find(':') != std::string::npos;
  return (ipv6 ? "[" + address + "]" : address) + ":" + std::to_string(port);
}

bool Instance::has_tag(std::string_view tag) const {
  const auto lower = [](char c) { return c >= 'A' && c <= 'Z' ? c - 'A' + 'a' : c; };
  return std::ranges::any_of(tags,
                             [&](const std::string& own) { return std::ranges::equal(own, tag, {}, lower, lower); });
}

bool InstanceFilter::matches(const Instance& instance) const {
  const bool version_matches =
      version.ends_with('*') ? instance.version.starts_with(std::string_view(version).substr(0, version.size() - 1))
                             : version.empty() || version == instance.version;
  return version_matches && std::ranges::includes(instance.metadata, metadata) &&
         std::ranges::all_of(tags, [&](const std::string& tag) { return instance.has_tag(tag); });
}

namespace internal {

namespace {

constexpr std::size_t kNameMax = 128;
constexpr std::int64_t kVersion = 1;
constexpr std::int64_t kPortMax = 65535;

bool alphanumeric(char c) { return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9'); }

tl::unexpected<Error> bad(std::string why) { return fail(Code::kInvalidArgument, std::move(why)); }

Result<HealthLevel> level_of(std::string_view text) {
  for (const auto level : {HealthLevel::kPassing, HealthLevel::kWarning, HealthLevel::kCritical})
    if (text == to_string(level)) return level;
  return bad("health.level: '" + std::string(text) + "' is not passing, warning or critical");
}

// Absent is fine; present must be a string.
Status read_text(const Json& record, const char* name, std::string& into) {
  if (!record.has(name)) return {};
  if (!record[name].is_string()) return bad(std::string(name) + ": not a string");
  into = record[name].text();
  return {};
}

Status read_required(const Json& record, Instance& instance) {
  if (!record["v"].is_integer() || record["v"].integer() != kVersion) return bad("v: not the integer 1");
  for (const auto& [name, into] : {std::pair{"id", &instance.id}, std::pair{"service", &instance.service},
                                   std::pair{"address", &instance.address}}) {
    if (auto read = read_text(record, name, *into); !read) return read;
    if (into->empty()) return bad(std::string(name) + ": missing");
  }
  const Json& port = record["port"];
  if (!port.is_integer() || port.integer() < 1 || port.integer() > kPortMax)
    return bad("port: not an integer from 1 to 65535");
  instance.port = static_cast<std::uint16_t>(port.integer());
  return {};
}

Status read_health(const Json& health, Health& into) {
  if (health.is_null()) return {};
  if (!health.is_object()) return bad("health: not an object");
  if (health.has("level")) {
    auto level = level_of(health["level"].text());
    if (!level) return fail(std::move(level.error()));
    into = Health{*level, {}};  // the reason was that of another level
  }
  return read_text(health, "reason", into.reason);
}

// What an operator may lay over an instance's own. What is absent stays as it is.
Status read_adjustable(const Json& record, Instance& instance) {
  if (record.has("weight")) {
    const Json& weight = record["weight"];
    if (!weight.is_integer() || weight.integer() < 0 || weight.integer() > kWeightMax)
      return bad("weight: not an integer from 0 to " + std::to_string(kWeightMax));
    instance.weight = static_cast<int>(weight.integer());
  }
  if (record.has("metadata") && !record["metadata"].is_object()) return bad("metadata: not an object");
  for (const auto& [name, value] : record["metadata"].members()) {
    if (!value.is_string()) return bad("metadata." + name + ": not a string");
    instance.metadata[name] = value.text();
  }
  if (record.has("draining")) {
    if (!record["draining"].is_bool()) return bad("draining: not true or false");
    instance.draining = record["draining"].boolean();
  }
  return read_health(record["health"], instance.health);
}

Status read_optional(const Json& record, Instance& instance) {
  for (const auto& [name, into] : {std::pair{"version", &instance.version}, std::pair{"zone", &instance.zone},
                                   std::pair{"start", &instance.start}})
    if (auto read = read_text(record, name, *into); !read) return read;
  if (record.has("started_ms") && !record["started_ms"].is_integer()) return bad("started_ms: not an integer");
  instance.started_ms = record["started_ms"].integer();
  // Earlier releases ignore this field, so another type must not make the record unreadable.
  for (const Json& tag : record["tags"].items())
    if (tag.is_string()) instance.tags.push_back(tag.text());
  instance.health_unknown = record["health_unknown"].boolean();
  return read_adjustable(record, instance);
}

// Removes brackets, white space and a repeated port. False if host_port() would be malformed.
bool repair_address(Instance& instance) {
  const auto parsed = parse_network_address(instance.address);
  if (!parsed || !parsed->scheme.empty() || (parsed->port != 0 && parsed->port != instance.port))
    return instance.address.find_first_of(":[]") == std::string::npos;
  instance.address = parsed->host;
  return true;
}

Result<Instance> read_record(const Json& record) {
  if (!record.is_object()) return bad("not a JSON object");
  Instance instance;
  if (auto read = read_required(record, instance); !read) return fail(std::move(read.error()));
  if (auto read = read_optional(record, instance); !read) return fail(std::move(read.error()));
  return instance;
}

// Returns a stored value as a version 1 record, which may lack service and id.
Result<Json> parse_any_record(std::string_view text) {
  text = strip_padding(text);
  if (text.empty()) return bad("the value is empty");
  auto value = text.starts_with('{') || text.starts_with('"') ? Json::parse(text) : Result<Json>(Json(text));
  if (!value || value->has("v")) return value;
  if (!is_utf8(text)) return bad("the value is not UTF-8");
  return convert_foreign_record(*value);
}

}  // namespace

bool valid_name(std::string_view name) {
  return !name.empty() && name.size() <= kNameMax && alphanumeric(name.front()) &&
         std::ranges::all_of(name, [](char c) { return alphanumeric(c) || c == '.' || c == '_' || c == '-'; });
}

std::string_view service_in_key(std::string_view key, std::string_view root) {
  const std::size_t slash = key.find('/', root.size());
  if (slash == std::string_view::npos) return {};
  const std::string_view service = key.substr(root.size(), slash - root.size());
  return valid_name(service) ? service : std::string_view();
}

std::string service_prefix(std::string_view service, std::string_view registry) {
  return std::string(registry) + std::string(service) + "/";
}

Result<std::string> normalize_registry_prefix(std::string_view prefix) {
  std::string registry(strip_padding(prefix));
  if (registry.empty()) return bad("the registry prefix is empty; the default is /services/");
  if (!is_utf8(registry)) return bad("the registry prefix is not UTF-8");
  if (!registry.ends_with('/')) registry += '/';
  if (registry.starts_with(kOverridesPrefix)) return bad("the registry prefix must not be below /service-overrides/");
  return registry;
}

// The registry becomes one path segment that is not a valid service name, so readers of other registries skip it.
std::string overrides_root(std::string_view registry) {
  std::string root(kOverridesPrefix);
  if (registry == kServicesPrefix) return root;
  root += '@';
  for (const char c : registry.substr(0, registry.size() - 1))
    root += c == '/' ? "%2F" : c == '%' ? "%25" : std::string(1, c);
  return root + '/';
}

std::optional<RecordName> parse_record_key(std::string_view key, std::string_view registry) {
  if (!key.starts_with(registry)) return std::nullopt;
  const std::string_view service = service_in_key(key, registry);
  const std::size_t id = registry.size() + service.size() + 1;
  if (service.empty() || id == key.size()) return std::nullopt;
  return RecordName{service, key.substr(id)};
}

std::string override_prefix(std::string_view service, std::string_view registry) {
  return overrides_root(registry) + std::string(service) + "/";
}

std::string record_key(const Instance& instance, std::string_view registry) {
  return service_prefix(instance.service, registry) + instance.id;
}

std::string encode_record(const Instance& instance, std::string_view override_value) {
  Json metadata = Json::object();
  for (const auto& [name, value] : instance.metadata) metadata.set(name, value);
  Json record = Json::object();
  record.set("v", kVersion)
      .set("id", instance.id)
      .set("service", instance.service)
      .set("address", instance.address)
      .set("port", std::int64_t{instance.port})
      .set("version", instance.version)
      .set("zone", instance.zone)
      .set("weight", std::int64_t{instance.weight})
      .set("metadata", std::move(metadata))
      .set("health",
           Json::object().set("level", to_string(instance.health.level)).set("reason", instance.health.reason))
      .set("draining", instance.draining)
      .set("start", instance.start)
      .set("started_ms", instance.started_ms);
  if (!instance.tags.empty()) record.set("tags", Json::Array(instance.tags.begin(), instance.tags.end()));
  if (instance.health_unknown) record.set("health_unknown", true);
  Instance adjusted{.weight = instance.weight, .health = {instance.health.level}, .draining = instance.draining};
  if (const auto wanted = Override::decode(override_value.empty() ? "{}" : override_value)) {
    wanted->lay_over(adjusted);
    if (Json copy = wanted->copy(); !copy.is_null()) record.set("override", std::move(copy));
  }
  if (adjusted.usable()) record.set("Addr", instance.host_port());
  // Go matches field names in any letter case, and the last one wins. grpc-go panics if it compares a map here.
  return record.set("Metadata", Json()).dump();
}

std::string override_copy(std::string_view record) {
  if (record.find(R"("override")") == std::string_view::npos) return {};  // saves parsing most records twice
  const Json parsed = Json::parse(record).value_or(Json());
  return parsed.has("v") && parsed.has("override") ? parsed["override"].dump() : "";
}

Result<Instance> decode_record(std::string_view text) {
  const auto record = Json::parse(text);
  if (!record) return fail(record.error());
  auto instance = read_record(*record);
  if (instance) (void)repair_address(*instance);  // one bad address must not invalidate a cache file
  return instance;
}

Result<Instance> decode_record(std::string_view key, std::string_view text, std::string_view registry) {
  const auto name = parse_record_key(key, registry);
  if (!name || !is_utf8(key)) return bad("the key is not " + std::string(registry) + "<service>/<id> in UTF-8");
  auto record = parse_any_record(text);
  if (!record) return fail(std::move(record.error()));
  if (!record->has("service")) record->set("service", name->service);
  if (!record->has("id")) {
    // A key such as /services/orders/config/db may hold an address, but not that of an instance.
    if (name->id.find('/') != std::string_view::npos)
      return bad("the key is nested below " + std::string(registry) + "<service>/<id>");
    record->set("id", name->id);
  }
  auto instance = read_record(*record);
  if (!instance) return instance;
  if (record_key(*instance, registry) != key)
    return bad("the record describes " + record_key(*instance, registry) + ", which does not match its key");
  if (!repair_address(*instance))
    return bad("address: '" + instance->address + "' is not a host name or an IP address");
  return instance;
}

Result<Override> Override::decode(std::string_view text) {
  auto record = Json::parse(strip_padding(text));
  if (!record) return fail(std::move(record.error()));
  if (!record->is_object()) return bad("not a JSON object");
  Instance anyone;
  if (auto read = read_adjustable(*record, anyone); !read) return fail(std::move(read.error()));
  return Override(std::move(*record));
}

void Override::lay_over(Instance& instance) const { (void)read_adjustable(record_, instance); }  // it was decoded

Json Override::copy() const {
  Json copy;
  for (const char* name : {"draining", "weight"})
    if (record_.has(name)) copy.set(name, record_[name]);
  if (record_["health"].has("level")) copy.set("health", Json::object().set("level", record_["health"]["level"]));
  return copy;
}

}  // namespace internal
}  // namespace v1
}  // namespace conclave
