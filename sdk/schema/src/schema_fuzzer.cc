// Builds a schema and a document from the input. Random bytes are rarely JSON, so the bytes choose among JSON parts.
#include <fuzzer/FuzzedDataProvider.h>

#include <cstdint>
#include <cstdlib>
#include <string>

#include "conclave/document.h"
#include "conclave/schema.h"
#include "typed_check.h"

namespace {

constexpr const char* kKeywords[] = {"type",
                                     "properties",
                                     "patternProperties",
                                     "additionalProperties",
                                     "propertyNames",
                                     "required",
                                     "items",
                                     "prefixItems",
                                     "contains",
                                     "uniqueItems",
                                     "enum",
                                     "const",
                                     "minimum",
                                     "exclusiveMaximum",
                                     "multipleOf",
                                     "minLength",
                                     "maxItems",
                                     "pattern",
                                     "allOf",
                                     "anyOf",
                                     "oneOf",
                                     "not",
                                     "if",
                                     "then",
                                     "dependencies",
                                     "a",
                                     "b",
                                     "a.b",
                                     "a.0",
                                     "/a",
                                     "else",
                                     "unevaluatedProperties",
                                     "unevaluatedItems",
                                     "$ref",
                                     "$id",
                                     "$anchor",
                                     "$schema"};
constexpr const char* kScalars[] = {"null",
                                    "true",
                                    "false",
                                    "0",
                                    "-1",
                                    "8.0",
                                    "1e308",
                                    "1e-400",
                                    "18446744073709551615",
                                    R"("integer")",
                                    R"("string")",
                                    R"("array")",
                                    R"("object")",
                                    R"("boolean")",
                                    R"("a")",
                                    R"("a.b")",
                                    R"("8")",
                                    R"("1, 2")",
                                    R"("a\n")",
                                    R"({"$ref": "#/properties/a"})",
                                    R"("#a")",
                                    R"("[1, 2]")"};

std::string random_string(FuzzedDataProvider& input) {
  std::string text = "\"";
  for (const unsigned char c : input.ConsumeRandomLengthString(16)) {
    if (c == '"' || c == '\\') text += '\\';
    if (c >= ' ' && c < 0x80) text += static_cast<char>(c);
  }
  return text + '"';
}

std::string random_json(FuzzedDataProvider& input, int depth) {
  const int choice = input.ConsumeIntegralInRange(0, depth < 6 ? 3 : 1);
  if (choice == 0) return input.PickValueInArray(kScalars);
  if (choice == 1) return random_string(input);
  std::string text;
  for (int count = input.ConsumeIntegralInRange(0, 3); count > 0; --count) {
    if (!text.empty()) text += ',';
    if (choice == 3) text.append("\"").append(input.PickValueInArray(kKeywords)).append("\":");
    text += random_json(input, depth + 1);
  }
  return choice == 3 ? '{' + text + '}' : '[' + text + ']';
}

}  // namespace

// NOLINTNEXTLINE(readability-identifier-naming)
extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  FuzzedDataProvider input(data, size);
  const std::string rules = random_json(input, 0);
  const auto schema = conclave::Schema::parse(rules);
  if (!schema) return 0;
  const std::string document = random_json(input, 0);
  const auto checked = schema->check_document(document);
  namespace config = conclave::internal::config;
  using conclave::internal::check_typed;
  const auto tree = config::read_tree(config::parse_json, document, {});
  if (tree && check_typed(*schema, *tree, config::Layout::kNested).has_value() != checked.has_value()) std::abort();
  const auto set = conclave::read_json(document);
  if (!set) return 0;
  // Without dotted names or a declared draft, checking the text and checking the set that was read from it must agree.
  const bool dotted = (rules + document).find('.') != std::string::npos;
  const bool draft = rules.find("/draft") != std::string::npos;
  if (schema->check(*set).has_value() != checked.has_value() && !dotted && !draft) std::abort();
  (void)schema->check(conclave::ConfigSet(set->values(), {}));
  config::Value flat{.kind = config::Value::Kind::kMapping};
  for (const auto& [name, text] : set->values())
    flat.members.emplace_back(name, config::Value{.kind = config::Value::Kind::kUntyped, .text = text});
  (void)check_typed(*schema, flat, config::Layout::kFlat);
  return 0;
}
