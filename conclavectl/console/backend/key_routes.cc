// The key browser: listing, values, history and compare-and-swap edits.
#include <absl/strings/escaping.h>

#include "conclave/text.h"
#include "console/backend/api.h"
#include "console/backend/key_listing.h"

namespace console {
namespace {

constexpr std::size_t kVersionsPerPage = 20;
constexpr std::size_t kHistoryBytesPerPage = std::size_t{2} << 20U;

Json version_json(const conclave::KeyValue& kv) {
  return {{"value", conclave::base64_encode(kv.value)},
          {"create_revision", number(kv.create_revision)},
          {"mod_revision", number(kv.mod_revision)},
          {"version", kv.version},
          {"lease", kv.lease == conclave::LeaseId{} ? Json() : Json(lease_text(kv.lease))}};
}

Json get_keys(const Call& call) {
  const Parameters& given = call.parameters;
  const KeyPage page = list_keys(call.client, given.key("prefix"), given.has("from") ? given.key("from") : "",
                                 given.integer("flat", 0) != 0);
  Json entries = Json::array();
  for (const KeyEntry& entry : page.entries) {
    entries.push_back(
        {{"key", encode_key(entry.key)}, {"directory", entry.directory}, {"mod_revision", number(entry.mod_revision)}});
  }
  return {{"count", page.count}, {"entries", entries}, {"next", page.next ? Json(encode_key(*page.next)) : Json()}};
}

Json get_key(const Call& call) {
  const auto kv = call.client.get(call.parameters.key("key")).or_throw();
  return {{"current", kv ? version_json(*kv) : Json()}};
}

Json get_key_history(const Call& call) {
  const std::string key = call.parameters.key("key");
  std::int64_t before = call.parameters.integer("before", 0);
  Json versions = Json::array();
  const auto ending = [&](const char* end) { return Json{{"versions", versions}, {"end", end}}; };
  for (std::size_t bytes = 0; versions.size() < kVersionsPerPage && bytes < kHistoryBytesPerPage;) {
    auto read = call.client.get(key, {.revision = conclave::Revision{before == 0 ? 0 : before - 1}});
    if (!read && read.error().detail.cause == conclave::ErrorCause::kCompacted) return ending("compacted");
    const auto kv = std::move(read).or_throw();
    if (kv) versions.push_back(version_json(*kv));
    if (!kv || kv->version == 1) return ending("created");
    before = number(kv->mod_revision);
    bytes += kv->value.size();
  }
  return ending("more");
}

conclave::Revision change_if_unmodified(const Call& call, conclave::Op change) {
  const conclave::Revision expected{call.parameters.integer("mod_revision")};
  conclave::Txn txn;
  txn.when(conclave::compare::mod_revision(call.parameters.key("key")) == expected).then(std::move(change));
  const auto result = call.client.commit(txn).or_throw();
  if (result.succeeded) return result.revision;
  throw ApiError(HttpStatus::kConflict, expected == conclave::Revision{}
                                            ? "the key already exists; nothing was written"
                                            : "another client changed or deleted the key; nothing was written");
}

Json put_key(const Call& call) {
  std::string value;  // unlike base64_decode(), the route accepts white space and missing padding
  if (!absl::Base64Unescape(call.parameters.text("value"), &value))
    throw ApiError(HttpStatus::kBadRequest, "parameter \"value\" is not base64");
  const conclave::PutOptions keep_lease{.ignore_lease = call.parameters.integer("mod_revision") != 0};
  const auto put = conclave::op::put(call.parameters.key("key"), std::move(value), keep_lease);
  return {{"revision", number(change_if_unmodified(call, put))}};
}

Json delete_key(const Call& call) {
  change_if_unmodified(call, conclave::op::del(call.parameters.key("key")));
  return Json::object();
}

}  // namespace

std::vector<Route> key_routes() {
  return {{"/api/keys", RouteKind::kRead, get_keys},
          {"/api/key", RouteKind::kRead, get_key},
          {"/api/key/history", RouteKind::kRead, get_key_history},
          {"/api/key/put", RouteKind::kWrite, put_key},
          {"/api/key/delete", RouteKind::kWrite, delete_key}};
}

}  // namespace console
