#include "rules.h"

#include <algorithm>
#include <iterator>
#include <limits>
#include <set>
#include <utility>
#include <vector>

#include "document/reader.h"
#include "place.h"
#include "references.h"
#include "untyped.h"

namespace conclave::inline v1::internal {

namespace {

constexpr std::size_t kBytesMax = 1 << 20;
constexpr std::size_t kNestingMax = 64;
constexpr std::size_t kPatternBytesMax = 4096;
constexpr std::size_t kUriBytesMax = 512;

enum class Shape {
  kSchema,
  kSchemas,
  kSchemaOrSchemas,
  kSchemasByName,
  kSchemasByPattern,
  kNumber,
  kExclusiveBound,
  kPositive,
  kCount,
  kFlag,
  kNames,
  kNamesByName,
  kNamesOrSchemaByName,
  kTypes,
  kPattern,
  kValue,
  kValues,
  kReference,
  kUnknownHere,
};

struct Keyword {
  std::string_view name;
  Shape shape;
  Draft since = Draft::k4;
  Draft until = Draft::k2020;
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
    {"const", Shape::kValue, Draft::k6},
    {"contains", Shape::kSchema, Draft::k6},
    {"definitions", Shape::kSchemasByName},
    {"dependencies", Shape::kNamesOrSchemaByName, Draft::k4, Draft::k7},
    {"dependentRequired", Shape::kNamesByName, Draft::k2019},
    {"dependentSchemas", Shape::kSchemasByName, Draft::k2019},
    {"else", Shape::kSchema, Draft::k7},
    {"enum", Shape::kValues},
    {"exclusiveMaximum", Shape::kExclusiveBound},
    {"exclusiveMinimum", Shape::kExclusiveBound},
    {"if", Shape::kSchema, Draft::k7},
    {"items", Shape::kSchemaOrSchemas},
    {"maxContains", Shape::kCount, Draft::k2019},
    {"maxItems", Shape::kCount},
    {"maxLength", Shape::kCount},
    {"maxProperties", Shape::kCount},
    {"maximum", Shape::kNumber},
    {"minContains", Shape::kCount, Draft::k2019},
    {"minItems", Shape::kCount},
    {"minLength", Shape::kCount},
    {"minProperties", Shape::kCount},
    {"minimum", Shape::kNumber},
    {"multipleOf", Shape::kPositive},
    {"not", Shape::kSchema},
    {"oneOf", Shape::kSchemas},
    {"pattern", Shape::kPattern},
    {"patternProperties", Shape::kSchemasByPattern},
    {"prefixItems", Shape::kSchemas, Draft::k2020},
    {"properties", Shape::kSchemasByName},
    {"propertyNames", Shape::kSchema, Draft::k6},
    {"required", Shape::kNames},
    {"then", Shape::kSchema, Draft::k7},
    {"type", Shape::kTypes},
    {"unevaluatedItems", Shape::kSchema, Draft::k2019},
    {"unevaluatedProperties", Shape::kSchema, Draft::k2019},
    {"uniqueItems", Shape::kFlag},
};

constexpr std::string_view kTypes[] = {"array", "boolean", "integer", "null", "number", "object", "string"};

tl::unexpected<Error> bad(const Place& place, const std::string& what) {
  return config::invalid(fault_at(place, what));
}
tl::unexpected<Error> bad(const Place& place, const Value& value, const char* wanted) {
  return bad(place, shown(value) + " is not " + wanted);
}

Status expect(bool fine, const Place& place, const Value& value, const char* wanted) {
  if (!fine) return bad(place, value, wanted);
  return {};
}

Draft declared_draft(const Value& schema) {
  constexpr std::pair<std::string_view, Draft> kDrafts[] = {{"/draft-04/", Draft::k4},
                                                            {"/draft-06/", Draft::k6},
                                                            {"/draft-07/", Draft::k7},
                                                            {"/draft/2019-09/", Draft::k2019},
                                                            {"/draft/2020-12/", Draft::k2020}};
  if (const Value* uri = schema.find("$schema"))
    for (const auto& [part, draft] : kDrafts)
      if (uri->text.find(part) != std::string::npos) return draft;
  return Draft::kUndeclared;
}

class Reader {
 public:
  explicit Reader(SchemaRules& rules) : rules_(rules), index_(rules.root), resource_(&index_.root()) {}

  Status read() {
    rules_.draft = declared_draft(rules_.root);
    if (auto fine = walk(rules_.root, {}); !fine) return fine;
    // Places that are schemas only because a reference says so, one after the other: there may be many in a row.
    while (!referred_.empty()) {
      const Reference reference = std::move(referred_.back());
      referred_.pop_back();
      const auto target = index_.resolve(reference.value->text, *reference.resource);
      if (!target)
        return fail(Code::kInvalidArgument,
                    reference.place + ": " + shown(*reference.value) + " " + target.error().message);
      rules_.references.emplace(reference.value, target->schema);
      resource_ = target->resource;
      if (auto fine = walk(*target->schema, {.name = reference.value->text}); !fine) return fine;
    }
    return {};
  }

 private:
  struct Reference {
    const Value* value;
    SchemaResource* resource;
    std::string place;
  };

  Status walk(const Value& schema, const Place& place) {
    if (schema.is(Value::Kind::kBoolean) || !seen_.insert(&schema).second) return {};
    if (!schema.is(Value::Kind::kMapping)) return bad(place, schema, "a schema (an object, true or false)");
    SchemaResource* const outer = resource_;
    const bool only_reference = rules_.draft <= Draft::k7 && schema.find("$ref") != nullptr;
    if (!only_reference || &schema == &rules_.root)
      if (auto fine = identify(schema, place); !fine) return fine;
    for (const auto& [name, value] : schema.members) {
      const Place inner{.above = &place, .name = name};
      if (name == "$anchor" || name == "$dynamicAnchor") resource_->anchors.emplace(value.text, &schema);
      const auto* keyword = std::ranges::find(kKeywords, name, &Keyword::name);
      if (keyword == std::end(kKeywords)) continue;
      const bool in_draft =
          rules_.draft == Draft::kUndeclared || (keyword->since <= rules_.draft && rules_.draft <= keyword->until);
      if (!in_draft || (only_reference && name != "$ref")) rules_.ignored.insert(&value);
      if (auto fine = look_at(keyword->shape, value, inner); !fine) return fine;
    }
    resource_ = outer;
    return {};
  }

  Status identify(const Value& schema, const Place& place) {
    const char* keyword = rules_.draft == Draft::k4 ? "id" : "$id";
    const Value* id = schema.find(keyword);
    if (id == nullptr || !is_text(*id)) return {};
    resource_ = &index_.identify(schema, id->text, *resource_);
    if (resource_->uri.size() > kUriBytesMax)
      return bad({&place, keyword}, "the URI is longer than " + std::to_string(kUriBytesMax) + " bytes");
    // Before 2019-09, a $schema below the root has no meaning.
    const Draft own = declared_draft(schema);
    if (rules_.draft >= Draft::k2019 && own != Draft::kUndeclared && own != std::min(rules_.draft, Draft::k2020))
      return bad({&place, "$schema"}, "a draft other than that of the root is not supported");
    return {};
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
      case Shape::kExclusiveBound:
        return expect(number || (rules_.draft == Draft::k4 && value.is(Value::Kind::kBoolean)), place, value,
                      "a number");
      case Shape::kPositive:
        return expect(number && value.number > 0, place, value, "a positive number");
      case Shape::kCount:
        return expect(type_of(value) == kIntegerType && value.number >= 0, place, value, "a whole number of 0 or more");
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
      case Shape::kValue:
        return {};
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
    pattern_bytes_ += pattern->bytes();
    if (pattern_bytes_ > kCompiledPatternBytesMax)
      return bad(place, "the compiled patterns need more than " + std::to_string(kCompiledPatternBytesMax) +
                            " bytes; use maxLength instead of large repeat counts");
    rules_.patterns.emplace(text, std::move(*pattern));
    return {};
  }

  Status add_reference(const Value& value, const Place& place) {
    if (!is_text(value)) return bad(place, value, "a string");
    referred_.push_back({&value, resource_, config::printable(dotted_name(place, 80), 400)});
    return {};
  }

  SchemaRules& rules_;
  ReferenceIndex index_;
  SchemaResource* resource_;  // of the schema that is being read
  std::set<const Value*> seen_;
  std::vector<Reference> referred_;  // resolved once all identifiers are known
  std::size_t pattern_bytes_ = 0;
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
