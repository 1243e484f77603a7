#include "rules.h"

#include <algorithm>
#include <charconv>
#include <iterator>
#include <limits>
#include <set>
#include <utility>
#include <vector>

#include "config/reader.h"
#include "place.h"
#include "values.h"

namespace conclave::inline v1::internal {

namespace {

constexpr std::size_t kBytesMax = 1 << 20;
constexpr std::size_t kNestingMax = 64;
constexpr std::size_t kPatternBytesMax = 4096;

enum class Shape {
  kSchema,
  kSchemas,
  kSchemaOrSchemas,
  kSchemasByName,
  kSchemasByPattern,
  kNumber,
  kPositive,
  kCount,
  kFlag,
  kNames,
  kNamesByName,
  kNamesOrSchemaByName,
  kTypes,
  kPattern,
  kValues,
  kReference,
  kUnknownHere,
};

struct Keyword {
  std::string_view name;
  Shape shape;
};

constexpr Keyword kKeywords[] = {
    {"$defs", Shape::kSchemasByName},
    {"$dynamicRef", Shape::kUnknownHere},
    {"$recursiveRef", Shape::kUnknownHere},
    {"$ref", Shape::kReference},
    {"additionalItems", Shape::kSchema},
    {"additionalProperties", Shape::kSchema},
    {"allOf", Shape::kSchemas},
    {"anyOf", Shape::kSchemas},
    {"contains", Shape::kSchema},
    {"definitions", Shape::kSchemasByName},
    {"dependencies", Shape::kNamesOrSchemaByName},
    {"dependentRequired", Shape::kNamesByName},
    {"dependentSchemas", Shape::kSchemasByName},
    {"else", Shape::kSchema},
    {"enum", Shape::kValues},
    {"exclusiveMaximum", Shape::kNumber},
    {"exclusiveMinimum", Shape::kNumber},
    {"if", Shape::kSchema},
    {"items", Shape::kSchemaOrSchemas},
    {"maxContains", Shape::kCount},
    {"maxItems", Shape::kCount},
    {"maxLength", Shape::kCount},
    {"maxProperties", Shape::kCount},
    {"maximum", Shape::kNumber},
    {"minContains", Shape::kCount},
    {"minItems", Shape::kCount},
    {"minLength", Shape::kCount},
    {"minProperties", Shape::kCount},
    {"minimum", Shape::kNumber},
    {"multipleOf", Shape::kPositive},
    {"not", Shape::kSchema},
    {"oneOf", Shape::kSchemas},
    {"pattern", Shape::kPattern},
    {"patternProperties", Shape::kSchemasByPattern},
    {"prefixItems", Shape::kSchemas},
    {"properties", Shape::kSchemasByName},
    {"propertyNames", Shape::kSchema},
    {"required", Shape::kNames},
    {"then", Shape::kSchema},
    {"type", Shape::kTypes},
    {"unevaluatedItems", Shape::kUnknownHere},
    {"unevaluatedProperties", Shape::kUnknownHere},
    {"uniqueItems", Shape::kFlag},
};

constexpr std::string_view kTypes[] = {"array", "boolean", "integer", "null", "number", "object", "string"};

tl::unexpected<Error> bad(const Place& place, const std::string& what) {
  return fail(Code::kInvalidArgument, fault_at(place, what));
}
tl::unexpected<Error> bad(const Place& place, const Value& value, const char* wanted) {
  return bad(place, shown(value) + " is not " + wanted);
}

Status expect(bool fine, const Place& place, const Value& value, const char* wanted) {
  if (!fine) return bad(place, value, wanted);
  return {};
}

// "a~1b%20c", one step of a reference, as the name it stands for.
std::string decoded(std::string_view step) {
  std::string name;
  for (std::size_t i = 0; i < step.size(); ++i) {
    unsigned code = 0;
    if (step[i] == '%' && i + 2 < step.size() &&
        std::from_chars(step.data() + i + 1, step.data() + i + 3, code, 16).ptr == step.data() + i + 3) {
      name += static_cast<char>(code);
      i += 2;
    } else {
      name += step[i];
    }
  }
  for (std::size_t at = name.find('~'); at != name.npos; at = name.find('~', at + 1))
    if (const char next = name.c_str()[at + 1]; next == '0' || next == '1')
      name.replace(at, 2, next == '0' ? "~" : "/");
  return name;
}

class Reader {
 public:
  explicit Reader(SchemaRules& rules) : rules_(rules) {}

  Status read() {
    if (auto fine = walk(rules_.root, {}); !fine) return fine;
    // Places that are schemas only because a reference says so, one after the other: there may be many in a row.
    while (!referred_.empty()) {
      const auto [schema, name] = std::move(referred_.back());
      referred_.pop_back();
      if (auto fine = walk(*schema, {.name = name}); !fine) return fine;
    }
    return {};
  }

 private:
  Status walk(const Value& schema, const Place& place) {
    if (schema.is(Value::Kind::kBoolean) || !seen_.insert(&schema).second) return {};
    if (!schema.is(Value::Kind::kMapping)) return bad(place, schema, "a schema (an object, true or false)");
    for (const auto& [name, value] : schema.members) {
      const Place inner{.above = &place, .name = name};
      if (name == "$id" && &schema != &rules_.root) return bad(inner, "is only supported at the schema root");
      const auto* keyword = std::ranges::find(kKeywords, name, &Keyword::name);
      if (keyword == std::end(kKeywords)) continue;
      if (name == "properties" || name == "patternProperties" || name == "required") note_leading_slashes(value);
      if (auto fine = look_at(keyword->shape, value, inner); !fine) return fine;
    }
    return {};
  }

  void note_leading_slashes(const Value& names) {
    for (const Value& name : names.items) rules_.has_leading_slashes |= name.text.starts_with('/');
    for (const auto& [name, value] : names.members)
      rules_.has_leading_slashes |= name.starts_with('/') || name.starts_with("^/");
  }

  Status look_at(Shape shape, const Value& value, const Place& place) {
    const bool number = value.is(Value::Kind::kNumber);
    switch (shape) {
      case Shape::kSchema:
        return walk(value, place);
      case Shape::kSchemas:
        if (value.items.empty()) return bad(place, value, "a list of schemas");
        return each(value, Shape::kSchema, place);
      case Shape::kSchemaOrSchemas:
        return value.is(Value::Kind::kList) ? each(value, Shape::kSchema, place) : walk(value, place);
      case Shape::kSchemasByName:
        return each_named(value, Shape::kSchema, place);
      case Shape::kSchemasByPattern:
        for (const auto& member : value.members)
          if (auto fine = add_pattern(member.first, place); !fine) return fine;
        return each_named(value, Shape::kSchema, place);
      case Shape::kNumber:
        return expect(number, place, value, "a number");
      case Shape::kPositive:
        return expect(number && value.number > 0, place, value, "a positive number");
      case Shape::kCount:
        return expect(is_of_type(value, "integer") && value.number >= 0, place, value, "a whole number of 0 or more");
      case Shape::kFlag:
        return expect(value.is(Value::Kind::kBoolean), place, value, "true or false");
      case Shape::kNames:
        return expect(value.is(Value::Kind::kList) && std::ranges::all_of(value.items, is_text), place, value,
                      "a list of names");
      case Shape::kNamesByName:
        return each_named(value, Shape::kNames, place);
      case Shape::kNamesOrSchemaByName:
        for (const auto& [name, part] : value.members)
          if (auto fine = look_at(part.is(Value::Kind::kList) ? Shape::kNames : Shape::kSchema, part, {&place, name});
              !fine)
            return fine;
        return expect(value.is(Value::Kind::kMapping), place, value, "an object");
      case Shape::kTypes:
        return look_at_types(value, place);
      case Shape::kPattern:
        if (!is_text(value)) return bad(place, value, "a string");
        return add_pattern(value.text, place);
      case Shape::kValues:
        return expect(value.is(Value::Kind::kList), place, value, "a list of values");
      case Shape::kReference:
        return add_reference(value, place);
      case Shape::kUnknownHere:
        return bad(place, "is not supported");
    }
    return {};
  }

  Status each(const Value& list, Shape shape, const Place& place) {
    for (std::size_t i = 0; i < list.items.size(); ++i)
      if (auto fine = look_at(shape, list.items[i], {.above = &place, .index = i}); !fine) return fine;
    return {};
  }

  Status each_named(const Value& object, Shape shape, const Place& place) {
    if (!object.is(Value::Kind::kMapping)) return bad(place, object, "an object");
    for (const auto& [name, value] : object.members)
      if (auto fine = look_at(shape, value, {.above = &place, .name = name}); !fine) return fine;
    return {};
  }

  static Status look_at_types(const Value& value, const Place& place) {
    const auto known = [](const Value& type) { return std::ranges::find(kTypes, type.text) != std::end(kTypes); };
    const bool fine = value.is(Value::Kind::kList)
                          ? value.items.size() <= std::size(kTypes) && std::ranges::all_of(value.items, known)
                          : known(value);
    return expect(fine, place, value, "array, boolean, integer, null, number, object or string");
  }

  Status add_pattern(const std::string& text, const Place& place) {
    if (text.size() > kPatternBytesMax)
      return bad(place, shown(string_value(text)) + " is longer than " + std::to_string(kPatternBytesMax) + " bytes");
    if (rules_.patterns.contains(text)) return {};
    auto pattern = Pattern::compile(text);
    if (!pattern)
      return bad(place, shown(string_value(text)) + " is not a regular expression: " + pattern.error().message);
    rules_.patterns.emplace(text, std::move(*pattern));
    return {};
  }

  Status add_reference(const Value& value, const Place& place) {
    const std::string& text = value.text;
    if (!text.starts_with('#'))
      return bad(
          place, value,
          "in this schema, and external references are not fetched: copy it into $defs and refer to #/$defs/NAME");
    const Value* target = resolve(std::string_view(text).substr(1));
    if (target == nullptr) return bad(place, value, "a location in this schema, such as #/$defs/NAME");
    rules_.references.emplace(text, target);
    referred_.emplace_back(target, text);
    return {};
  }

  const Value* resolve(std::string_view path) const {
    const Value* at = &rules_.root;
    while (!path.empty() && at != nullptr) {
      if (path.front() != '/') return nullptr;
      const std::string_view step = path.substr(1, path.find('/', 1) - 1);
      path.remove_prefix(step.size() + 1);
      if (at->is(Value::Kind::kList)) {
        std::size_t index = at->items.size();
        std::from_chars(step.data(), step.data() + step.size(), index);
        at = index < at->items.size() ? &at->items[index] : nullptr;
      } else {
        at = at->find(decoded(step));
      }
    }
    return at;
  }

  SchemaRules& rules_;
  std::set<const Value*> seen_;
  std::vector<std::pair<const Value*, std::string>> referred_;  // with what the reference says
};

}  // namespace

Result<Value> read_document(std::string_view text) {
  constexpr std::size_t kUnlimited = std::numeric_limits<std::size_t>::max();  // bytes_max bounds a JSON tree
  return config::read_tree(
      config::parse_json, text,
      {.bytes_max = kBytesMax, .depth_max = kNestingMax, .values_max = kUnlimited, .expanded_bytes_max = kUnlimited});
}

Result<std::shared_ptr<const SchemaRules>> read_rules(std::string_view text) {
  auto json = read_document(text);
  if (!json) return fail(std::move(json.error()));
  auto rules = std::make_shared<SchemaRules>();
  rules->root = std::move(*json);
  if (auto fine = Reader(*rules).read(); !fine) return fail(std::move(fine.error()));
  return std::shared_ptr<const SchemaRules>(std::move(rules));
}

}  // namespace conclave::inline v1::internal
