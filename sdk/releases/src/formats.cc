#include "formats.h"

#include <utility>

#include "conclave/fields.h"
#ifdef CONCLAVE_WITH_TOML
#include "conclave/toml.h"
#endif
#ifdef CONCLAVE_WITH_YAML
#include "conclave/yaml.h"
#endif

namespace conclave::inline v1::internal::releases {

const Format* format_of(std::string_view name) {
  static constexpr Format kLeftOut;
  const auto id = config::format_id_of(name);
  if (!id) return nullptr;
  const Format* const linked = config::linked_format(*id);
  return linked != nullptr ? linked : &kLeftOut;
}

Result<config::Documents> read_documents(const Format& format, std::string_view name, std::string_view bytes,
                                         config::Warnings& warnings) {
  if (format.syntax == nullptr)
    return fail(Code::kUnimplemented, "cannot be checked, because this program was built without its format");
  auto documents = config::read_leniently(format, name, bytes, warnings);
  if (!documents || documents->size() != 1) return documents;
  const config::Value& root = documents->front();
  if (root.is(config::Value::Kind::kNull)) warnings.add(root.position, "the whole document is null");
  if (format.id == config::FormatId::kYaml && root.is(config::Value::Kind::kString))
    warnings.add(root.position, "the whole document is one text; a mapping needs a space after each colon");
  return documents;
}

Result<config::Value> load_as_reloader(std::string_view name, std::string_view bytes) {
  const Format* const format = format_of(name);
  if (format == nullptr || format->syntax == nullptr) return fail(Code::kUnimplemented, "the format is unknown");
  auto tree = config::read_file(*format, name, bytes, {}, nullptr);
  if (const Status valid = tree ? config::check_is_mapping(*tree) : Status(); !valid) return fail(valid.error());
  return tree;
}

// Windows PowerShell writes even an empty result as UTF-16.
bool is_blank_file(std::string_view bytes) { return trim_value(config::decode_text(bytes).value_or("?")).empty(); }

}  // namespace conclave::inline v1::internal::releases
