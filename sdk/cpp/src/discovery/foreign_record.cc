#include "discovery/foreign_record.h"

#include <algorithm>
#include <charconv>
#include <cmath>
#include <cstdint>
#include <iterator>
#include <map>
#include <string>
#include <utility>

#include "client/address.h"
#include "client/calls/proxy_reply.h"
#include "codec/utf8.h"
#include "discovery/record.h"

namespace conclave::inline v1::internal {

namespace {

constexpr std::int64_t kNamingDelete = 1;  // endpoints.Delete in etcd's naming package
constexpr std::size_t kQuotedAddressMax = 80;

// Returns null if the field is absent. `name` is in lower case.
const Json& field_ignoring_case(const Json& object, std::string_view name) {
  for (const auto& [key, value] : object.members())
    if (key.size() == name.size() && !value.is_null() && ascii_lowercase(key) == name) return value;
  return object[name];
}

// Converts "8080" and 8080.0 to 8080, and leaves other values for the record reader to reject.
Json coerce_to_integer(const Json& value) {
  if (value.is_double()) {
    const double real = value.floating();
    return std::abs(real) < 1e9 && real == std::trunc(real) ? Json(static_cast<std::int64_t>(real)) : value;
  }
  const std::string_view text = strip_padding(value.text());
  std::int64_t integer = 0;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), integer);
  return error == std::errc() && end == text.data() + text.size() ? Json(integer) : value;
}

std::string coerce_to_text(const Json& value) { return value.is_string() ? value.text() : value.dump(); }

const Json& address_field(const Json& value) {
  // NOLINTNEXTLINE(bugprone-return-const-ref-from-parameter): no caller passes a temporary.
  if (value.is_string()) return value;
  for (const char* name : {"address", "addr", "ip", "host"}) {
    const Json& field = field_ignoring_case(value, name);
    if (!field.is_null() && !(field.is_string() && field.text().empty())) return field;
  }
  return value["address"];
}

Result<NetworkAddress> read_foreign_address(const Json& value) {
  const Json& field = address_field(value);
  if (!field.is_string())
    return fail(Code::kInvalidArgument, field.is_null() ? "address: missing" : "address: not a string");
  const auto invalid = [&](const std::string& cause) {
    const std::string& text = field.text();
    // The text before `@` may be a password.
    const std::string shown = text.find('@') == std::string::npos ? text : "..." + text.substr(text.rfind('@'));
    return fail(Code::kInvalidArgument,
                "'" + printable_excerpt(shown.substr(0, kQuotedAddressMax)) + "' is not a usable host:port: " + cause);
  };
  auto address = parse_network_address(field.text());
  if (!address) return invalid(address.error().message);
  if (is_wildcard_host(address->host)) return invalid("callers cannot connect to a wildcard address");
  if (const Json port = coerce_to_integer(field_ignoring_case(value, "port")); !port.is_null()) {
    if (!port.is_integer() || port.integer() < 1 || port.integer() > UINT16_MAX)
      return fail(Code::kInvalidArgument, "port: not an integer from 1 to 65535");
    if (address->port != 0 && address->port != port.integer()) return invalid("the field `port` names another port");
    address->port = static_cast<std::uint16_t>(port.integer());
  }
  if (address->port == 0 && address->scheme == "http") address->port = 80;
  if (address->port == 0 && address->scheme == "https") address->port = 443;
  if (address->port != 0) return address;
  const bool ipv6 = address->host.find(':') != std::string::npos;
  return invalid(ipv6 ? "the port is missing; write [address]:port" : "the port is missing");
}

Json convert_foreign_metadata(const Json& metadata, const std::string& scheme) {
  std::map<std::string, std::string> entries;
  if (!scheme.empty()) entries["scheme"] = scheme;
  if (!metadata.is_object() && !metadata.is_null()) entries["value"] = coerce_to_text(metadata);
  for (const auto& [name, value] : metadata.members())
    if (!value.is_null()) entries[name] = coerce_to_text(value);
  return Json(Json::Object(entries.begin(), entries.end()));
}

// Also accepts the level alone, as a string.
Json convert_foreign_health(const Json& health) {
  if (!health.is_object() && !health.is_string()) return health;
  const Json& level = health.is_string() ? health : field_ignoring_case(health, "level");
  return Json::object()
      .set("level", level.is_string() ? Json(ascii_lowercase(level.text())) : level)
      .set("reason", field_ignoring_case(health, "reason"));
}

// go-micro stores one node per key. Its `endpoints` describe methods, not addresses.
Result<Json> flatten_go_micro(const Json& value, const Json::Array& nodes) {
  if (nodes.size() != 1 || !nodes.front().is_object())
    return fail(Code::kInvalidArgument, "nodes: not a list of exactly one object");
  const Json& node = nodes.front();
  Json::Object metadata = field_ignoring_case(value, "metadata").members();
  std::ranges::copy(field_ignoring_case(node, "metadata").members(), std::back_inserter(metadata));  // the last wins
  return Json::object()
      .set("address", address_field(node))
      .set("port", field_ignoring_case(node, "port"))
      .set("version", field_ignoring_case(value, "version"))
      .set("metadata", std::move(metadata));
}

// Removes the query, in which older versions of Kratos mark TLS.
std::string kratos_url(const std::string& endpoint) {
  std::string url = endpoint.substr(0, endpoint.find('?'));
  const bool plain = url.starts_with("http://") || url.starts_with("grpc://");
  if (plain && endpoint.find("isSecure=true", url.size()) != std::string::npos) url.insert(url.find(':'), "s");
  return url;
}

// Kratos lists one URL per protocol. The address is that of HTTP, which proxies and Prometheus need, or else the first.
Result<Json> flatten_kratos(const Json& value, const Json::Array& endpoints) {
  if (endpoints.empty() || !std::ranges::all_of(endpoints, &Json::is_string))
    return fail(Code::kInvalidArgument, "endpoints: not a list of at least one URL");
  std::string chosen = kratos_url(endpoints.front().text());  // if none is valid, the error is about this one
  std::map<std::string, std::string> urls;
  for (const Json& endpoint : endpoints) {
    const std::string url = kratos_url(endpoint.text());
    const auto address = read_foreign_address(url);
    if (!address) continue;
    if (urls.empty()) chosen = url;
    urls.try_emplace("endpoint_" + address->scheme, url);
  }
  for (const char* preferred : {"endpoint_https", "endpoint_http"})
    if (urls.contains(preferred)) chosen = urls[preferred];
  const Json& own = field_ignoring_case(value, "metadata");
  Json::Object metadata(urls.begin(), urls.end());
  std::ranges::copy(own.members(), std::back_inserter(metadata));
  Json flat = Json::object()
                  .set("address", chosen)
                  .set("version", field_ignoring_case(value, "version"))
                  .set("metadata", std::move(metadata));
  if (const Json weight = coerce_to_integer(own["weight"]); weight.is_integer())
    flat.set("weight", std::clamp<std::int64_t>(weight.integer(), 0, kWeightMax));
  return flat;
}

Result<Json> convert_flat_record(const Json& value) {
  const auto address = read_foreign_address(value);
  if (!address) return fail(address.error());
  Json record = Json::object();
  record.set("v", 1).set("address", address->host).set("port", int{address->port});
  for (const char* name : {"version", "zone"})
    if (const Json& text = field_ignoring_case(value, name); !text.is_null()) record.set(name, coerce_to_text(text));
  record.set("weight", coerce_to_integer(field_ignoring_case(value, "weight")));
  record.set("metadata", convert_foreign_metadata(field_ignoring_case(value, "metadata"), address->scheme));
  record.set("health", convert_foreign_health(field_ignoring_case(value, "health")));
  record.set("tags", field_ignoring_case(value, "tags"));
  const bool deleted = field_ignoring_case(value, "op").integer() == kNamingDelete;
  record.set("draining", deleted ? Json(true) : field_ignoring_case(value, "draining"));
  return record;
}

}  // namespace

Result<Json> convert_foreign_record(const Json& value) {
  const Json& nodes = field_ignoring_case(value, "nodes");
  const Json& endpoints = field_ignoring_case(value, "endpoints");
  if (!address_field(value).is_null() || (nodes.is_null() && endpoints.is_null())) return convert_flat_record(value);
  const auto flat = nodes.is_null() ? flatten_kratos(value, endpoints.items()) : flatten_go_micro(value, nodes.items());
  return flat ? convert_flat_record(*flat) : flat;
}

}  // namespace conclave::inline v1::internal
