#include "ctl/transfer/export_format.h"

#include <algorithm>
#include <charconv>
#include <cmath>
#include <set>
#include <stdexcept>

#include "conclave/text.h"
#include "ctl/cli/arguments.h"
#include "ctl/cli/input.h"
#include "ctl/output/failure.h"
#include "ctl/output/json.h"
#include "ctl/output/text.h"

namespace ctl {
namespace {

constexpr int kExportVersion = 1;
constexpr double kExportTtlMax = 9e9;
constexpr int kExportElementsMax = 256;  // names, values and brackets in one line
constexpr std::size_t kExportLineBytesMax = std::size_t{22}
                                            << 20U;  // the largest write in base64, and the other fields

// Text stays readable. Other bytes go to the field NAME_base64.
void set_export_bytes(Json& record, const std::string& name, const std::string& bytes) {
  if (is_plain_text(bytes)) {
    record[name] = bytes;
  } else {
    record[name + "_base64"] = conclave::base64_encode(bytes);
  }
}

// Accepts only the canonical encoding, whose unused bits are zero.
std::optional<std::string> from_base64(const std::string& text) {
  auto bytes = conclave::base64_decode(text);
  if (!bytes || conclave::base64_encode(*bytes) != text) return std::nullopt;
  return std::move(*bytes);
}

std::string get_export_bytes(const Json& record, const std::string& name) {
  const std::string encoded_name = name + "_base64";
  const bool encoded = record.contains(encoded_name);
  if (encoded == record.contains(name))
    throw std::runtime_error("expected either \"" + name + "\" or \"" + encoded_name + "\"");
  const Json& field = record[encoded ? encoded_name : name];
  if (!field.is_string()) throw std::runtime_error("the " + name + " must be a string");
  const auto& text = field.get_ref<const std::string&>();
  if (!encoded) return text;
  auto bytes = from_base64(text);
  if (!bytes) throw std::runtime_error("\"" + encoded_name + "\" is not valid base64");
  return std::move(*bytes);
}

// etcdctl uses the same field names, but for base64. Its records differ from those of an export in that the revisions
// precede the value. If the fields were reordered or dropped, only the content tells. A word can be base64 by chance,
// so only the first record is judged that way.
bool is_etcdctl_record(const Json& record, bool first) {
  const auto decoded = [&](const char* name) {
    const Json field = record.value(name, Json(""));
    return field.is_string() ? from_base64(field.get<std::string>()) : std::nullopt;
  };
  const auto key = decoded("key");
  const auto value = decoded("value");
  if (!key || key->empty() || !value || record.contains("value_base64")) return false;
  if (record.size() > 1 && record.begin().key() == "key" && std::next(record.begin()).key() == "create_revision")
    return true;
  const auto is_ascii_text = [](const std::string& bytes) {
    return !bytes.empty() && std::ranges::all_of(bytes, [](char c) { return c >= ' ' && c <= '~'; });
  };
  return first && is_ascii_text(*key) && (key->size() != 3 || is_ascii_text(*value));
}

ExportedKey parse_exported_key(const Json& record) {
  static const std::set<std::string> known = {"key",          "key_base64", "value", "value_base64", "create_revision",
                                              "mod_revision", "version",    "lease", "ttl"};
  for (auto field = record.begin(); field != record.end(); ++field) {
    if (!known.contains(field.key())) throw std::runtime_error("unknown field \"" + field.key() + "\"");
  }
  ExportedKey key{.kv = {.key = get_export_bytes(record, "key"), .value = get_export_bytes(record, "value")}};
  if (key.kv.key.empty()) throw std::runtime_error("the key is empty");
  if (!record.contains("lease") && !record.contains("ttl")) return key;
  const Json lease = record.value("lease", Json());
  const Json ttl = record.value("ttl", Json());
  if (lease.is_string()) key.kv.lease = static_cast<conclave::LeaseId>(parse_hex_id(lease.get<std::string>(), "lease"));
  if (number(key.kv.lease) == 0 || !ttl.is_number() || ttl.get<double>() < 0 || ttl.get<double>() > kExportTtlMax)
    throw std::runtime_error("a key with a lease needs \"lease\", a hexadecimal string, and \"ttl\" in seconds");
  key.ttl = std::chrono::seconds(static_cast<std::int64_t>(std::ceil(ttl.get<double>())));
  return key;
}

}  // namespace

std::string export_header_line(conclave::Revision revision, const std::string& prefix) {
  Json record = {{"conclave_export", kExportVersion}, {"revision", number(revision)}};
  set_export_bytes(record, "prefix", prefix);
  return json_line(record);
}

std::string export_key_line(const ExportedKey& key) {
  Json record = Json::object();
  set_export_bytes(record, "key", key.kv.key);
  set_export_bytes(record, "value", key.kv.value);
  record["create_revision"] = number(key.kv.create_revision);
  record["mod_revision"] = number(key.kv.mod_revision);
  record["version"] = key.kv.version;
  if (number(key.kv.lease) != 0) {
    record["lease"] = hex_id(static_cast<std::uint64_t>(key.kv.lease));
    record["ttl"] = key.ttl.count();
  }
  return json_line(record);
}

std::string export_end_line(std::uint64_t keys) { return Json{{"end", true}, {"keys", keys}}.dump() + "\n"; }

conclave::Revision export_revision(std::string_view start) {
  constexpr std::string_view kBefore = R"({"conclave_export":1,"revision":)";
  std::int64_t revision = 0;
  if (start.starts_with(kBefore)) std::from_chars(start.data() + kBefore.size(), start.data() + start.size(), revision);
  return conclave::Revision{revision};
}

std::optional<ExportedKey> ExportReader::read_record(std::string_view line) {
  // The parser rescans the earlier elements for each field or object. The element limit keeps its time linear.
  int elements = 0;
  const auto flat_only = [&elements](int depth, Json::parse_event_t /*event*/, Json& /*parsed*/) {
    if (++elements > kExportElementsMax) throw std::runtime_error("the line has too many elements for one key");
    if (depth > 1)
      throw std::runtime_error("fields cannot be objects or arrays; create the file with \"conclavectl export\"");
    return true;
  };
  const Json record = Json::parse(line, flat_only, false);
  if (!record.is_object()) throw std::runtime_error("expected one JSON object in UTF-8");
  if (has_end_) throw std::runtime_error("there is data after the end line");
  if (record.contains("conclave_export")) {
    if (has_header_ || keys_ != 0) throw std::runtime_error("the header is not the first line");
    if (record["conclave_export"] != kExportVersion) throw std::runtime_error("this format version is not supported");
    has_header_ = true;
  } else if (record.contains("end")) {
    if (record.value("keys", Json()) != keys_)
      throw std::runtime_error("the end line does not match the " + std::to_string(keys_) + " keys before it");
    has_end_ = true;
  } else {
    if (!has_header_ && is_etcdctl_record(record, keys_ == 0)) {
      throw std::runtime_error(
          "the key and value look like the base64 of \"etcdctl get -w json\"; use \"conclavectl export\", or name the "
          "fields \"key_base64\" and \"value_base64\". If they are text, add an export's header and end lines");
    }
    ++keys_;
    return parse_exported_key(record);
  }
  return std::nullopt;
}

std::optional<ExportedKey> ExportReader::next() {
  while (true) {
    const std::string place = name_ + ", line " + std::to_string(++line_number_);
    const auto line = LineReader(file_, place, kExportLineBytesMax).next();
    if (!line) break;
    if (trim(*line).empty()) continue;
    try {
      if (auto key = read_record(trim(*line))) return key;
    } catch (const std::runtime_error& error) {
      throw Failure(Exit::kInvalidInput, place + ": " + error.what());
    }
  }
  if (has_header_ && !has_end_) throw Failure(Exit::kInvalidInput, name_ + " is truncated: it has no end line");
  if (!has_header_ && keys_ == 0) throw Failure(Exit::kInvalidInput, name_ + " is empty");
  return std::nullopt;
}

}  // namespace ctl
