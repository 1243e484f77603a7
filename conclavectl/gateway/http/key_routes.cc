// Consul's key-value route, read-only.
#include <absl/strings/strip.h>
#include <absl/strings/substitute.h>

#include <algorithm>
#include <set>

#include "conclave/text.h"
#include "gateway/http/route.h"

namespace gateway {
namespace {

constexpr std::size_t kLargeValueBytes = std::size_t{1} << 20U;

using Entries = std::span<const KeyTable::Entry>;

// Consul's keys have no leading slash.
std::string consul_key(const std::string& key) { return std::string(absl::StripPrefix(key, "/")); }

// Returns the view and the stored form of the requested key.
std::pair<const KeyView*, std::string> locate_key(const Call& call, bool recursive) {
  if (call.caller.anonymous) refuse(Code::kPermissionDenied, "reading keys needs credentials");
  for (const KeyView& view : call.backend.keys) {
    std::string key = (view.prefix().starts_with('/') ? "/" : "") + consul_key(call.argument);
    // Clients often name a directory without its slash, which also selects siblings that the caller may not read.
    if (recursive && !key.ends_with('/') &&
        (key + "/" == view.prefix() || !call.caller.may(conclave::AuthAccess::kRead, key, true)))
      key += '/';
    if (!key.starts_with(view.prefix())) continue;
    call.caller.require(conclave::AuthAccess::kRead, key, recursive);
    return {&view, key};
  }
  refuse(Code::kPermissionDenied, excerpt(call.argument) + " is not below a --kv-prefix of the gateway");
}

std::string key_names_json(Entries entries, std::size_t prefix_size, const std::string& separator) {
  std::set<std::string> names;
  for (const KeyTable::Entry& entry : entries) {
    const std::string key = consul_key(entry.key);
    const std::size_t cut = separator.empty() ? std::string::npos : key.find(separator, prefix_size);
    if (entry.stored) names.insert(cut == std::string::npos ? key : key.substr(0, cut + separator.size()));
  }
  return json_array(names);
}

std::string key_values_json(Entries entries) {
  std::string json = "[";
  for (const auto& [key, stored, index] : entries) {
    if (!stored) continue;
    const std::string value = stored->value.empty() ? "null" : json_string(conclave::base64_encode(stored->value));
    append_item(json,
                absl::Substitute(R"({"LockIndex":0,"Key":$0,"Flags":0,"Value":$1,"CreateIndex":$2,"ModifyIndex":$3})",
                                 json_string(consul_key(key)), value,
                                 std::min(index, next_index(0, stored->create_revision)), index));
  }
  return json + "]";
}

Resource read_keys(const Call& call) {
  const bool names_only = call.query.has("keys");
  const bool recursive = names_only || call.query.has("recurse");
  const bool raw = !recursive && call.query.has("raw");
  const auto [view, key] = locate_key(call, recursive);
  const auto table = view->table();
  if (!table)
    refuse(Code::kUnavailable,
           "the gateway has not loaded " + excerpt(view->prefix()) + " yet; its log names the cause");
  const Entries entries = table->find(key, recursive);
  std::size_t bytes = 0;
  for (const KeyTable::Entry& entry : entries)
    bytes += entry.stored ? entry.key.size() + entry.stored->value.size() : 0;
  Resource resource{
      .index = table->index_of(key, recursive),
      .latest_index = [view = view, key = key, recursive] { return view->table()->index_of(key, recursive); },
      .staleness = view->staleness(),
      .sync = &view->sync(),
      .is_large = bytes > kLargeValueBytes,
      .is_filtered = consul_key(key) != consul_key(call.argument)};
  if (bytes == 0) return resource;
  if (raw) resource.content_type = "text/plain";
  resource.render = [&call, table, entries, names_only, raw] {
    if (names_only) return key_names_json(entries, consul_key(call.argument).size(), call.query.text("separator"));
    return raw ? entries[0].stored->value : key_values_json(entries);
  };
  return resource;
}

}  // namespace

std::vector<Route> key_routes() {
  return {{.path = "/v1/kv/", .parameters = {"recurse", "keys", "separator", "raw"}, .read = read_keys}};
}

}  // namespace gateway
