#include "codec/codec.h"

#include <algorithm>
#include <span>
#include <utility>

#include "codec/enum_names.h"

namespace conclave::inline v1::internal {

namespace {

Json bytes(std::string_view text) { return Json(base64_encode(text)); }

std::string unbytes(const Json& json) {
  auto decoded = base64_decode(json.text());
  return decoded ? std::move(*decoded) : std::string();
}

void set_nonzero(Json& body, const char* name, std::int64_t number) {
  if (number != 0) body.set(name, int64(number));
}

void set_true(Json& body, const char* name, bool flag) {
  if (flag) body.set(name, true);
}

void set_range(Json& body, const KeySpace::Range& range) {
  body.set("key", bytes(range.key));
  if (!range.end.empty()) body.set("range_end", bytes(range.end));
}

KeyValue decode_kv(const Json& kv, const KeySpace& keys) {
  return {.key = keys.strip(unbytes(kv["key"])),
          .value = unbytes(kv["value"]),
          .create_revision = Revision{kv["create_revision"].integer()},
          .mod_revision = Revision{kv["mod_revision"].integer()},
          .version = kv["version"].integer(),
          .lease = LeaseId{kv["lease"].integer()}};
}

// A missing name is the first one.
template <class Enum>
Enum decode_name(const Json& json, std::span<const char* const> names) {
  const auto found = std::ranges::find(names, json.text());
  return static_cast<Enum>(found == names.end() ? 0 : found - names.begin());
}

}  // namespace

Json int64(std::int64_t number) { return Json(std::to_string(number)); }

RangeOptions decode_range_request(const Json& request) {
  RangeOptions options{.key = unbytes(request["key"]), .range_end = unbytes(request["range_end"])};
  options.limit = request["limit"].integer();
  options.revision = Revision{request["revision"].integer()};
  options.order = decode_name<SortOrder>(request["sort_order"], kSortOrderNames);
  options.sort_by = decode_name<SortTarget>(request["sort_target"], kSortTargetNames);
  options.serializable = request["serializable"].boolean();
  options.keys_only = request["keys_only"].boolean();
  options.count_only = request["count_only"].boolean();
  options.min_mod_revision = Revision{request["min_mod_revision"].integer()};
  options.max_mod_revision = Revision{request["max_mod_revision"].integer()};
  options.min_create_revision = Revision{request["min_create_revision"].integer()};
  options.max_create_revision = Revision{request["max_create_revision"].integer()};
  return options;
}

Json encode_compact(Revision revision, bool physical) {
  Json body = Json::object().set("revision", int64(number(revision)));
  set_true(body, "physical", physical);
  return body;
}

Result<Json> encode_watch(const WatchOptions& options, Revision from, const KeySpace& keys, bool fragments) {
  auto range = keys.range(options.key, options.prefix, options.range_end);
  if (!range) return fail(std::move(range.error()));
  Json create = Json::object();
  set_range(create, *range);
  set_nonzero(create, "start_revision", number(from));
  create.set("progress_notify", true);
  set_true(create, "prev_kv", options.prev_kv);
  set_true(create, "fragment", fragments);
  Json filters = Json::array();
  if (!options.puts) filters.push("NOPUT");
  if (!options.deletes) filters.push("NODELETE");
  if (!filters.items().empty()) create.set("filters", std::move(filters));
  return Json::object().set("create_request", std::move(create));
}

Event decode_event(const Json& event, const KeySpace& keys) {
  Event result{.type = event["type"].text() == "DELETE" ? EventType::kDelete : EventType::kPut,
               .kv = decode_kv(event["kv"], keys)};
  if (event.has("prev_kv")) result.previous = decode_kv(event["prev_kv"], keys);
  return result;
}

ServerStatus decode_status(const Json& answer) {
  return {.version = answer["version"].text(),
          .cluster_id = header_cluster(answer),
          .member_id = answer["header"]["member_id"].unsigned_integer(),
          .leader_id = answer["leader"].unsigned_integer(),
          .revision = header_revision(answer),
          .database_bytes = answer["dbSize"].integer()};
}

std::vector<std::string> decode_client_urls(const Json& member_list) {
  std::vector<std::string> urls;
  for (const Json& member : member_list["members"].items()) {
    if (member["isLearner"].boolean()) continue;
    for (const Json& url : member["clientURLs"].items()) urls.push_back(url.text());
  }
  return urls;
}

std::vector<std::string> decode_texts(const Json& array) {
  std::vector<std::string> texts;
  for (const Json& item : array.items()) texts.push_back(item.text());
  return texts;
}

namespace {
const Json& header(const Json& answer) {
  const Json& message = answer.has("result") ? answer["result"] : answer;
  return message["header"];
}
}  // namespace

bool has_header(const Json& answer) { return header(answer).is_object(); }
Revision header_revision(const Json& answer) { return Revision{header(answer)["revision"].integer()}; }
std::uint64_t header_cluster(const Json& answer) { return header(answer)["cluster_id"].unsigned_integer(); }

ResponseHeader decode_header(const Json& answer) {
  return {.cluster_id = header_cluster(answer),
          .member_id = header(answer)["member_id"].unsigned_integer(),
          .revision = header_revision(answer),
          .raft_term = header(answer)["raft_term"].unsigned_integer()};
}

}  // namespace conclave::inline v1::internal
