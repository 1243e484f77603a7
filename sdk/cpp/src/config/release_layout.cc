#include "config/release_layout.h"

#include <openssl/sha.h>

#include <algorithm>
#include <array>
#include <utility>

#include "codec/json.h"
#include "conclave/text.h"
#include "document/text.h"

namespace conclave::inline v1::internal::releases {
namespace {

constexpr int kRecordVersion = 1;
constexpr std::size_t kNumberDigits = 10;
constexpr std::int64_t kNumberMax = 9'999'999'999;
constexpr std::size_t kReasonBytesMax = 1024;

std::string padded(std::int64_t number) {
  const std::string digits = std::to_string(number);
  return std::string(kNumberDigits - std::min(kNumberDigits, digits.size()), '0').append(digits);
}

std::array<unsigned char, SHA256_DIGEST_LENGTH> sha256(std::string_view bytes) {
  std::array<unsigned char, SHA256_DIGEST_LENGTH> hash{};
  SHA256(reinterpret_cast<const unsigned char*>(bytes.data()), bytes.size(), hash.data());
  return hash;
}

Json new_record() { return Json::object().set("version", kRecordVersion); }

Json labels_json(const Labels& labels) { return Json::Object(labels.begin(), labels.end()); }

// Reads the members of a record and remembers the first one that is missing or has the wrong type.
class MemberReader {
 public:
  std::int64_t integer(const Json& object, const char* name, std::int64_t min = 0, std::int64_t max = kNumberMax) {
    const Json& member = object[name];
    require(member.is_integer() && member.integer() >= min && member.integer() <= max, name);
    return member.integer();
  }
  std::string text(const Json& object, const char* name) {
    require(object[name].is_string(), name);
    return object[name].text();
  }
  Labels labels(const Json& object) {
    require(object["labels"].is_object(), "labels");
    Labels labels;
    for (const auto& [name, value] : object["labels"].members()) {
      require(value.is_string(), "labels");
      labels.emplace(name, value.text());
    }
    return labels;
  }
  void require(bool valid, const char* name) {
    if (!valid && invalid_ == nullptr) invalid_ = name;
  }
  const char* invalid() const { return invalid_; }

 private:
  const char* invalid_ = nullptr;
};

template <class Record, class Read>
Result<Record> decode_record(const std::string& kind, std::string_view text, Read read) {
  const auto json = Json::parse(text);
  if (!json || !(*json)["version"].is_integer())
    return fail(Code::kDataLoss, "the " + kind + " record is not a JSON object with a version");
  if (const std::int64_t version = (*json)["version"].integer(); version != kRecordVersion) {
    return fail(Code::kUnimplemented,
                "the " + kind + " record has version " + std::to_string(version) + ", which this program cannot read");
  }
  MemberReader reader;
  Record record = read(*json, reader);
  if (reader.invalid() != nullptr)
    return fail(Code::kDataLoss, "the " + kind + " record has no valid \"" + reader.invalid() + "\"");
  return record;
}

}  // namespace

bool ends_prefix(char last) { return !config::is_alphanumeric(last) && (last & 0x80) == 0; }

Result<std::string> managed_prefix(std::string_view prefix) {
  if (prefix.empty()) return fail(Code::kInvalidArgument, "the configuration prefix is empty");
  std::string managed(prefix);
  if (!ends_prefix(managed.back())) managed += '/';
  const auto refuse = [&](const std::string& why) {
    return fail(Code::kInvalidArgument, "prefix " + config::quote(prefix) + " cannot have releases: " + why);
  };
  constexpr std::string_view kAllVersions = "/config-releases/";
  if (managed.size() > kPrefixBytesMax)
    return refuse("it is longer than " + std::to_string(kPrefixBytesMax) + " bytes");
  if (managed.find('#') != std::string::npos) return refuse("it contains \"#\"");
  if (managed.starts_with(kAllVersions) || kAllVersions.starts_with(managed))
    return refuse("it overlaps /config-releases/, where releases are stored");
  return managed;
}

std::string Keys::release(std::int64_t number) const { return releases() + padded(number); }
std::string Keys::content(std::int64_t number) const { return base_ + "content/" + padded(number); }

std::string digest_of(const Values& values) {
  std::string bytes;
  for (const auto& [name, value] : values) {
    bytes.append(std::to_string(name.size())).append(":").append(name);
    bytes.append(std::to_string(value.size())).append(":").append(value);
  }
  constexpr std::string_view kHexDigits = "0123456789abcdef";
  std::string digest;
  for (const unsigned char byte : sha256(bytes)) {
    digest += kHexDigits[byte >> 4];
    digest += kHexDigits[byte & 15];
  }
  return digest;
}

int bucket_of(std::string_view instance_id) {
  const auto hash = sha256(instance_id);
  std::uint32_t first = 0;
  for (std::size_t i = 0; i < 4; ++i) first = first << 8 | hash[i];
  return static_cast<int>(first % 100);
}

bool selects(const Selector& selector, std::string_view instance_id, const Labels& labels) {
  return std::ranges::includes(labels, selector.labels) && bucket_of(instance_id) < selector.percent;
}

std::string encode(const StateRecord& state) {
  Json json = new_record();
  json.set("live", state.live).set("digest", state.digest).set("previous", state.previous);
  json.set("last", state.last).set("keep", state.keep);
  if (state.canary) {
    json.set("canary", Json::object()
                           .set("number", state.canary->number)
                           .set("digest", state.canary->digest)
                           .set("base_digest", state.canary->base_digest)
                           .set("percent", state.canary->selector.percent)
                           .set("labels", labels_json(state.canary->selector.labels)));
  }
  return json.dump();
}

Result<StateRecord> decode_state(std::string_view text) {
  return decode_record<StateRecord>("state", text, [](const Json& json, MemberReader& read) {
    StateRecord state;
    state.last = read.integer(json, "last");
    state.live = read.integer(json, "live", 0, state.last);
    state.digest = read.text(json, "digest");
    state.previous = read.integer(json, "previous", 0, state.last);
    state.keep = read.integer(json, "keep", 1);
    if (const Json& canary = json["canary"]; !canary.is_null()) {
      state.canary = CanaryRecord{.number = read.integer(canary, "number", 1, state.last),
                                  .digest = read.text(canary, "digest"),
                                  .base_digest = read.text(canary, "base_digest"),
                                  .selector = {.percent = static_cast<int>(read.integer(canary, "percent", 1, 100))}};
      state.canary->selector.labels = read.labels(canary);
    }
    return state;
  });
}

std::string encode(const ReleaseRecord& release) {
  Json json = new_record();
  json.set("number", release.number).set("author", release.author).set("time_ms", release.time_ms);
  json.set("message", release.message).set("digest", release.digest).set("token", release.token);
  if (release.rollback_of != 0) json.set("rollback_of", release.rollback_of);
  if (release.aborted) json.set("aborted", *release.aborted);
  if (!release.overwritten.empty()) json.set("overwritten", release.overwritten);
  return json.dump();
}

Result<ReleaseRecord> decode_release(std::string_view text) {
  return decode_record<ReleaseRecord>("release", text, [](const Json& json, MemberReader& read) {
    constexpr std::int64_t kYear9000Ms = 221'845'392'000'000;
    ReleaseRecord release{.number = read.integer(json, "number", 1),
                          .author = read.text(json, "author"),
                          .time_ms = read.integer(json, "time_ms", 0, kYear9000Ms),
                          .message = read.text(json, "message"),
                          .digest = read.text(json, "digest"),
                          .token = read.text(json, "token")};
    if (json.has("rollback_of")) release.rollback_of = read.integer(json, "rollback_of");
    if (json.has("aborted")) release.aborted = read.text(json, "aborted");
    if (json.has("overwritten")) release.overwritten = read.text(json, "overwritten");
    return release;
  });
}

std::string encode(const SchemaRecord& schema) {
  Json json = new_record();
  json.set("document", schema.document).set("text", schema.text);
  if (schema.typed) json.set("typed", true);
  if (!schema.inherits.empty()) json.set("inherits", Json::Array(schema.inherits.begin(), schema.inherits.end()));
  return json.dump();
}

Result<SchemaRecord> decode_schema(std::string_view text) {
  return decode_record<SchemaRecord>("schema", text, [](const Json& json, MemberReader& read) {
    read.require(!json.has("typed") || json["typed"].is_bool(), "typed");
    read.require(!json.has("inherits") || json["inherits"].is_array(), "inherits");
    SchemaRecord schema{
        .document = read.text(json, "document"), .text = read.text(json, "text"), .typed = json["typed"].boolean()};
    for (const Json& layer : json["inherits"].items()) {
      read.require(layer.is_string() && !layer.text().empty(), "inherits");
      schema.inherits.push_back(layer.text());
    }
    return schema;
  });
}

std::string encode(const ReportRecord& report) {
  Json json = new_record();
  json.set("labels", labels_json(report.labels)).set("accepts_canary", report.accepts_canary);
  json.set("release", report.release).set("digest", report.digest);
  if (report.rejected) {
    json.set("rejected", Json::object()
                             .set("release", report.rejected->release)
                             .set("digest", report.rejected->digest)
                             .set("reason", config::printable(report.rejected->reason, kReasonBytesMax)));
  }
  return json.dump();
}

Result<ReportRecord> decode_report(std::string_view text) {
  return decode_record<ReportRecord>("instance", text, [](const Json& json, MemberReader& read) {
    read.require(json["accepts_canary"].is_bool(), "accepts_canary");
    ReportRecord report{.labels = read.labels(json),
                        .accepts_canary = json["accepts_canary"].boolean(),
                        .release = read.integer(json, "release"),
                        .digest = read.text(json, "digest")};
    if (const Json& rejected = json["rejected"]; !rejected.is_null()) {
      report.rejected = Rejection{.release = read.integer(rejected, "release"),
                                  .digest = read.text(rejected, "digest"),
                                  .reason = read.text(rejected, "reason")};
    }
    return report;
  });
}

std::string encode_content(const Values& values) {
  Json::Object members;
  for (const auto& [name, value] : values) {
    // Text whose escapes would outgrow base64 is stored as base64, which bounds the size of the record.
    const bool as_text = is_utf8(value) && Json(value).dump().size() <= value.size() / 3 * 4 + 64;
    members.emplace_back(
        name, as_text ? Json::object().set("text", value) : Json::object().set("base64", base64_encode(value)));
  }
  return new_record().set("values", std::move(members)).dump();
}

Result<Values> decode_content(std::string_view text) {
  return decode_record<Values>("content", text, [](const Json& json, MemberReader& read) {
    read.require(json["values"].is_object(), "values");
    Values values;
    for (const auto& [name, value] : json["values"].members()) {
      if (value.has("text")) {
        values.emplace(name, read.text(value, "text"));
        continue;
      }
      auto bytes = base64_decode(read.text(value, "base64"));
      read.require(bytes.has_value(), "base64");
      if (bytes) values.emplace(name, std::move(*bytes));
    }
    return values;
  });
}

}  // namespace conclave::inline v1::internal::releases
