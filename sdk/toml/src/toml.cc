// Copies the tree that toml++ parsed into a value tree.
#include "conclave/toml.h"

#include <algorithm>
#include <cmath>
#include <locale>
#include <sstream>
#include <vector>

#include "document/reader.h"
#include "document/tree_builder.h"
#include "prescan.h"
#include "toml_library.h"

namespace conclave {
inline namespace v1 {
namespace internal::config {
namespace {

namespace library = ::conclave_tomlplusplus;

Position start_of(const library::source_region& region) { return {region.begin.line, region.begin.column}; }

class TomlConverter {
 public:
  TomlConverter(const DocumentLimits& limits, DottedWords words, Warnings* lenient)
      : builder_(limits, lenient), words_(std::move(words)) {}

  Status add(const library::node& node) {
    using Kind = Value::Kind;
    const Position position = start_of(node.source());
    if (const auto* table = node.as_table()) return add_table(*table, position);
    if (const auto* array = node.as_array()) return add_array(*array, position);
    if (const auto* text = node.as_string()) return builder_.scalar(Kind::kString, text->get(), position);
    if (const auto* flag = node.as_boolean())
      return builder_.scalar(Kind::kBoolean, flag->get() ? "true" : "false", position);
    if (const auto* whole = node.as_integer())
      return builder_.scalar(Kind::kNumber, std::to_string(whole->get()), position);
    if (const auto* real = node.as_floating_point()) {
      const bool is_number = std::isfinite(real->get()) || builder_.lenient() != nullptr;
      return builder_.scalar(is_number ? Kind::kNumber : Kind::kString, float_text(real->get(), position), position,
                             true);
    }
    std::ostringstream out;
    out.imbue(std::locale::classic());
    if (const auto* date = node.as_date()) out << date->get();
    if (const auto* time = node.as_time()) out << time->get();
    if (const auto* date_time = node.as_date_time()) out << date_time->get();
    return builder_.scalar(Kind::kString, out.str(), position, true);
  }

  Value take() { return builder_.take(); }

 private:
  Status add_table(const library::table& table, Position position) {
    if (auto opened = builder_.open(Value::Kind::kMapping, position); !opened) return opened;
    std::vector<std::pair<const library::key*, const library::node*>> members;  // the library sorts them by name
    for (const auto& [name, member] : table) members.emplace_back(&name, &member);
    std::ranges::stable_sort(members, std::less<>(), [](const auto& member) { return member.first->source().begin; });
    for (const auto& [name, member] : members) {
      builder_.key(std::string(name->str()), start_of(name->source()));
      if (auto added = add(*member); !added) return added;
    }
    return builder_.close();
  }

  Status add_array(const library::array& array, Position position) {
    if (auto opened = builder_.open(Value::Kind::kList, position); !opened) return opened;
    for (const library::node& item : array) {
      if (auto added = add(item); !added) return added;
    }
    return builder_.close();
  }

  // As written, so that `version = 1.10` does not reach a string field as "1.1".
  std::string float_text(double value, Position position) const {
    const auto word = words_.find({position.line, position.column});
    if (word == words_.end()) return format_number(value);
    std::string text(word->second);
    std::erase(text, '_');
    return text;
  }

  TreeBuilder builder_;
  const DottedWords words_;
};

Result<Value> convert_toml(std::string_view text, const DocumentLimits& limits, Warnings* lenient) {
  auto words = prescan_toml(text, limits);
  if (!words) return fail(std::move(words.error()));
  const library::parse_result parsed = library::parse(text);
  if (!parsed) {
    // The library's description quotes the document.
    return error_at(start_of(parsed.error().source()),
                    "not TOML: " + ErrorText::value(printable(parsed.error().description(), 200)));
  }
  TomlConverter converter(limits, std::move(*words), lenient);
  if (auto added = converter.add(parsed.table()); !added) return fail(std::move(added.error()));
  return converter.take();
}

Result<Value> parse_toml(std::string_view text, const DocumentLimits& limits) {
  return convert_toml(text, limits, nullptr);
}

}  // namespace

Result<Documents> parse_lenient_toml(std::string_view text, const DocumentLimits& limits, Warnings& warnings) {
  return single_document(convert_toml(text, limits, &warnings));
}

const DocumentFormat& toml_format() noexcept {
  static constexpr DocumentFormat kFormat{FormatId::kToml, Layout::kNested, parse_toml, parse_lenient_toml};
  return kFormat;
}

}  // namespace internal::config

Result<ConfigSet> read_toml(std::string_view text, Revision revision, const DocumentLimits& limits) {
  return read_set(internal::config::toml_format(), text, revision, limits);
}

}  // namespace v1
}  // namespace conclave
