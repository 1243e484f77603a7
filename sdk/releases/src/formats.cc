#include "formats.h"

#include <utility>

#include "conclave/fields.h"
#include "document/jsonc.h"
#ifdef CONCLAVE_WITH_TOML
#include "conclave/toml.h"
#endif
#ifdef CONCLAVE_WITH_YAML
#include "conclave/yaml.h"
#endif

namespace conclave::inline v1::internal::releases {
namespace {

constexpr Format kJson{.parse = config::parse_lenient_json, .read_as_reloader = read_json};
constexpr Format kEnv{config::Layout::kFlat, config::parse_lenient_env, read_env};
constexpr Format kProperties{config::Layout::kFlat, config::parse_lenient_properties, read_properties};
#ifdef CONCLAVE_WITH_YAML
constexpr Format kYaml{.parse = config::parse_lenient_yaml, .read_as_reloader = read_yaml};
#else
constexpr Format kYaml;
#endif
#ifdef CONCLAVE_WITH_TOML
constexpr Format kToml{.parse = config::parse_lenient_toml, .read_as_reloader = read_toml};
#else
constexpr Format kToml;
#endif

std::string utf8_from_latin1(std::string_view bytes) {
  std::u16string units;
  for (const unsigned char byte : bytes) units += byte;
  return config::utf8_from_utf16(units);
}

}  // namespace

const Format* format_of(std::string_view name) {
  constexpr const Format* kFormats[] = {&kJson, &kYaml, &kToml, &kProperties, &kEnv};  // in the order of FormatId
  const auto id = config::format_id_of(name);
  return id ? kFormats[static_cast<std::size_t>(*id)] : nullptr;
}

Result<config::Documents> read_documents(const Format& format, std::string_view name, std::string_view bytes,
                                         config::Warnings& warnings) {
  if (format.parse == nullptr)
    return fail(Code::kUnimplemented, "cannot be checked, because this program was built without its format");
  auto text = config::decode_text(bytes);
  // Java reads .properties as ISO 8859-1, and shells take any bytes.
  if (!text && format.layout == config::Layout::kFlat) text = config::decode_text(utf8_from_latin1(bytes));
  if (!text) return fail(std::move(text.error()));
  if (&format == &kJson) {
    if (trim_value(*text).empty()) return config::error_at({}, "the document is empty; for no settings, write {}");
    text = config::plain_json(name, std::move(*text));
  }
  auto documents = format.parse(*text, config::kFileLimits, warnings);
  if (!documents || documents->size() != 1) return documents;
  const config::Value& root = documents->front();
  if (root.is(config::Value::Kind::kNull)) warnings.add(root.position, "the whole document is null");
  if (&format == &kYaml && root.is(config::Value::Kind::kString))
    warnings.add(root.position, "the whole document is one text; a mapping needs a space after each colon");
  return documents;
}

Result<config::Value> load_as_reloader(std::string_view name, std::string_view bytes) {
  const auto id = config::format_id_of(name);
  const config::DocumentFormat* const format = id ? config::linked_format(*id) : nullptr;
  if (format == nullptr) return fail(Code::kUnimplemented, "the format is unknown");
  auto tree = config::read_file(*format, name, bytes, {}, nullptr);
  if (const Status valid = tree ? config::check_is_mapping(*tree) : Status(); !valid) return fail(valid.error());
  return tree;
}

// Windows PowerShell writes even an empty result as UTF-16.
bool is_blank_file(std::string_view bytes) { return trim_value(config::decode_text(bytes).value_or("?")).empty(); }

}  // namespace conclave::inline v1::internal::releases
