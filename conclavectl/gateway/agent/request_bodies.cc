#include "gateway/agent/request_bodies.h"

#include <absl/strings/escaping.h>

#include "gateway/agent/body_fields.h"
#include "gateway/view/catalog.h"

namespace gateway {
namespace {

constexpr std::chrono::hours kCheckPeriodMax{24};
constexpr std::chrono::milliseconds kDefaultProbeTimeout{10000};
constexpr std::chrono::milliseconds kProbeTimeoutMax{60000};
constexpr std::chrono::hours kDefaultRetention{72};
constexpr std::chrono::hours kRetentionMax{24 * 365};
constexpr std::size_t kNoteBytesMax = 512;

constexpr const char* kCheckKinds = "a check needs one of TTL, HTTP, TCP and GRPC";

// Empty for a check of another kind.
std::string read_check_url(BodyFields& fields) {
  const auto url = [](const std::string& scheme, std::string place) {
    // Fabio also puts IPv4 addresses in brackets.
    if (const std::size_t end = place.find(']'); place.starts_with('[') && end < place.find(':'))
      place.erase(end, 1).erase(0, 1);
    return place.empty() ? "" : scheme + (place.starts_with(':') ? "localhost" : "") + place;
  };
  std::string http = fields.text("HTTP");
  if (!http.empty() && !absl::StartsWithIgnoreCase(http, "http://") && !absl::StartsWithIgnoreCase(http, "https://"))
    refuse(Code::kInvalidArgument, "HTTP must be a URL that begins with http:// or https://");
  if (const std::size_t host = http.find('/') + 2; !http.empty() && host < http.size())
    http = url(http.substr(0, host), http.substr(host));
  const bool tls = fields.take_as<bool>("GRPCUseTLS", "true or false");
  std::vector urls = {http, url("tcp://", fields.text("TCP")), url(tls ? "grpcs://" : "grpc://", fields.text("GRPC"))};
  std::erase(urls, "");
  if (urls.size() > 1) refuse(Code::kInvalidArgument, std::string(kCheckKinds) + ", not several");
  return urls.empty() ? "" : urls[0];
}

ActiveCheck read_active_check(BodyFields& fields, NamedCheck named, std::string url) {
  const auto timeout = fields.duration<std::chrono::milliseconds>("Timeout", kCheckPeriodMax);
  ActiveCheck check{std::move(named)};
  check.target = {
      .url = std::move(url),
      .timeout = timeout.count() == 0 ? kDefaultProbeTimeout : std::min(timeout, kProbeTimeoutMax),
      .method = absl::AsciiStrToUpper(fields.text("Method", "GET")),
      .headers = fields.take_as<decltype(probe::Target::headers)>("Header", "an object of arrays of strings"),
      .tls_server_name = fields.text("TLSServerName"),
      .tls_skip_verify = fields.take_as<bool>("TLSSkipVerify", "true or false"),
      .follow_redirects = !fields.take_as<bool>("DisableRedirects", "true or false")};
  check.interval = fields.duration("Interval", kCheckPeriodMax);
  if (check.interval.count() == 0) refuse(Code::kInvalidArgument, "an HTTP, TCP or GRPC check needs an Interval");
  check.successes = fields.number("SuccessBeforePassing", 0, UINT16_MAX, 0U);
  check.failures = fields.number("FailuresBeforeCritical", 0, UINT16_MAX, 0U);
  check.warning_failures = fields.number("FailuresBeforeWarning", 0, UINT16_MAX, 0U);
  if (check.warning_failures > check.failures)
    refuse(Code::kInvalidArgument, "FailuresBeforeWarning can't be higher than FailuresBeforeCritical");
  return check;
}

Checks read_check(BodyFields fields, const std::string& default_id, const std::string& default_name) {
  NamedCheck named{.id = fields.text("CheckID", default_id),
                   .name = fields.text("Name", default_name),
                   .notes = storable_note(fields.text("Notes")),
                   .retention = fields.duration("DeregisterCriticalServiceAfter", kRetentionMax),
                   .health = {parse_status(fields.text("Status", "critical"))}};
  if (named.id.empty() || named.id.size() > kNoteBytesMax || named.name.size() > kNoteBytesMax)
    refuse(Code::kInvalidArgument, "the check needs an ID or a Name, of at most 512 bytes each");
  // Consul has the same minimum, and clients with a lower value depend on it.
  if (named.retention.count() != 0)
    named.retention = std::max<std::chrono::seconds>(named.retention, std::chrono::minutes(1));
  Checks read;
  if (const auto ttl = fields.duration("TTL", kCheckPeriodMax); ttl.count() != 0) {
    if (!read_check_url(fields).empty()) refuse(Code::kInvalidArgument, std::string(kCheckKinds) + ", not several");
    // Some clients set these for every kind of check. They have no effect on a TTL check in Consul either.
    for (const char* name : {"Timeout", "Method", "Header", "TLSServerName", "TLSSkipVerify", "DisableRedirects"})
      fields.take(name);
    if (named.retention.count() == 0) named.retention = kDefaultRetention;
    read.ttl = {std::move(named), ttl};
  } else if (std::string url = read_check_url(fields); !url.empty()) {
    read.active.push_back(read_active_check(fields, std::move(named), std::move(url)));
  }
  fields.refuse_others(read.empty() ? std::string("; ") + kCheckKinds : "");
  if (read.empty()) refuse(Code::kInvalidArgument, kCheckKinds);
  return read;
}

Checks read_checks(BodyFields& fields, const conclave::Instance& instance) {
  auto listed = fields.take_as<std::vector<Json>>("Checks", "an array");
  listed.insert(listed.begin(), fields.take("Check"));
  std::erase_if(listed, is_unset);
  Checks checks;
  for (std::size_t count = 1; count <= listed.size(); ++count) {
    const std::string id = "service:" + instance.id + (listed.size() > 1 ? ":" + std::to_string(count) : "");
    add_checks(checks, read_check({listed[count - 1], "a check"}, id, "Service '" + instance.service + "' check"));
    if (checks.active.size() + (checks.ttl ? 1 : 0) != count)
      refuse(Code::kInvalidArgument, "Checks: two checks have the same CheckID");
  }
  return checks;
}

std::string read_tagged_addresses(const Json& value) {
  if (!value.is_object()) refuse(Code::kInvalidArgument, "TaggedAddresses must be a JSON object");
  Json addresses = Json::object();
  for (const auto& item : value.items()) {
    BodyFields fields(item.value(), "each of TaggedAddresses");
    addresses[item.key()] = {{"Address", fields.text("Address")}, {"Port", fields.number("Port", 0, UINT16_MAX, 0U)}};
    fields.refuse_others();
  }
  return addresses.dump();
}

}  // namespace

Definition parse_service_registration(const std::string& body) {
  BodyFields fields(parse_json(body), "the body");
  Definition definition;
  conclave::Instance& instance = definition.instance;
  instance.service = fields.text("Name");
  if (instance.service.empty())
    refuse(Code::kInvalidArgument, "Missing service name; the body is one service, with Name at its top level");
  instance.id = fields.text("ID", instance.service);
  instance.address = fields.text("Address");
  if (instance.address.starts_with('[') && instance.address.ends_with(']'))
    instance.address = instance.address.substr(1, instance.address.size() - 2);
  instance.port = fields.number("Port", 1, UINT16_MAX);
  instance.tags = fields.take_as<std::vector<std::string>>("Tags", "an array of strings");
  std::erase(instance.tags, "");
  instance.metadata = fields.take_as<std::map<std::string, std::string>>("Meta", "an object of strings");
  if (instance.metadata.contains("version")) instance.version = instance.metadata["version"];
  if (instance.metadata.contains("zone")) instance.zone = instance.metadata["zone"];

  definition.warning_weight = instance.weight;
  if (const Json value = fields.take("Weights"); !is_unset(value)) {
    BodyFields weights(value, "Weights");
    constexpr int kMost = UINT16_MAX / kConsulWeightUnit;
    instance.weight = kConsulWeightUnit * weights.number("Passing", 1, kMost);
    definition.warning_weight = kConsulWeightUnit * weights.number("Warning", 0, kMost, 0U);
    weights.refuse_others();
  }

  if (const Json value = fields.take("TaggedAddresses"); !is_unset(value))
    instance.metadata[kTaggedAddressesKey] = read_tagged_addresses(value);
  definition.checks = read_checks(fields, instance);
  fields.refuse_others();
  return definition;
}

std::pair<std::string, Checks> parse_check_registration(const std::string& body) {
  BodyFields fields(parse_json(body), "the body");
  const std::string instance = fields.text("ServiceID");
  const std::string name = fields.text("Name");
  const std::string id = fields.text("ID", name);
  if (instance.empty()) refuse(Code::kInvalidArgument, "a check without a ServiceID is not supported");
  Checks added = read_check(std::move(fields), id, name);
  (added.ttl ? static_cast<NamedCheck&>(*added.ttl) : added.active.front()).separate = true;
  return {instance, std::move(added)};
}

conclave::Health parse_check_update(const std::string& body) {
  BodyFields fields(parse_json(body), "the body");
  conclave::Health health{parse_status(fields.text("Status")), storable_note(fields.text("Output"))};
  fields.refuse_others();
  return health;
}

void add_checks(Checks& checks, const Checks& added) {
  constexpr std::size_t kActiveChecksMax = 8;
  for (const ActiveCheck& check : added.active) {
    const auto same = std::ranges::find(checks.active, check.id, &ActiveCheck::id);
    if (same != checks.active.end()) {
      *same = check;
    } else {
      checks.remove(check.id);
      checks.active.push_back(check);
    }
  }
  if (checks.active.size() > kActiveChecksMax)
    refuse(Code::kInvalidArgument, "Checks: an instance can have at most 8 HTTP, TCP and GRPC checks");
  if (!added.ttl) return;
  checks.remove(added.ttl->id);
  if (checks.ttl) refuse(Code::kInvalidArgument, "Checks: a second check with a TTL is not supported");
  checks.ttl = added.ttl;
}

// Any program can write the entry, so it is validated again.
std::string tagged_addresses_json(const conclave::Instance& instance) try {
  const auto found = instance.metadata.find(kTaggedAddressesKey);
  return found == instance.metadata.end() ? "" : read_tagged_addresses(parse_json(found->second));
} catch (const conclave::Exception&) {
  return "";
}

std::string storable_note(const std::string& text) {
  return std::string(conclave::truncate_utf8(conclave::is_utf8(text) ? text : absl::CHexEscape(text), kNoteBytesMax));
}

}  // namespace gateway
