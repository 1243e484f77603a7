#include "checker.h"

#include <algorithm>
#include <functional>
#include <numeric>
#include <vector>

#include "values.h"

namespace conclave::inline v1::internal {

namespace {

// A few lines of schema can ask for more than anybody waits for, or without end ({"$ref": "#"}). In units of work of
// some 20 ns.
constexpr std::size_t kWorkMax = 64'000'000;
constexpr std::size_t kWorkOfSchema = 64;  // looking for each keyword
constexpr std::size_t kWorkOfValue = 4;    // finding one, or comparing two
constexpr std::size_t kBytesOfUnit = 16;
constexpr std::size_t kRoundsOfSorting = 16;
constexpr std::size_t kDepthMax = 500;
constexpr std::size_t kAlternativesShownMax = 3;

std::optional<std::string> wrong_count(const Json& schema, std::size_t count, const char* least, const char* most,
                                       const char* what, const Place& place) {
  const Json* low = find(schema, least);
  const Json* high = find(schema, most);
  if (low != nullptr && count < exact(*low))
    return fault_at(place, std::to_string(count) + " " + what + ", at least " + shown(*low) + " required");
  if (high != nullptr && count > exact(*high))
    return fault_at(place, std::to_string(count) + " " + what + ", at most " + shown(*high) + " allowed");
  return std::nullopt;
}

std::size_t work_to_compare(const Json& value) {
  std::size_t work = kWorkOfValue + value.text().size() / kBytesOfUnit;
  for (const Json& item : value.items()) work += work_to_compare(item);
  for (const auto& [name, member] : value.members()) work += name.size() / kBytesOfUnit + work_to_compare(member);
  return work;
}

std::string type_names(const Json& types) {  // one, or a list
  std::string all = types.text();
  for (const Json& type : types.items()) all += (all.empty() ? "" : " or ") + type.text();
  return all;
}

std::optional<std::string> missing(const Json& names, const Json& object, const std::string& why, const Place& place) {
  for (const Json& name : names.items())
    if (find(object, name.text()) == nullptr) return fault_at({.above = &place, .name = name.text()}, "missing" + why);
  return std::nullopt;
}

}  // namespace

Status Checker::check(const Json& document) {
  const Fault fault = check(rules_.root, document, {});
  if (spent_ > kWorkMax)
    return fail(Code::kInvalidArgument, "the schema recurses infinitely or exceeds the validation work limit");
  if (fault) return fail(Code::kInvalidArgument, *fault);
  return {};
}

bool Checker::spend(std::size_t work) {
  spent_ += depth_ < kDepthMax ? work : kWorkMax + 1;
  return spent_ <= kWorkMax;
}

Checker::Fault Checker::check(const Json& schema, const Json& given, const Place& place) {
  if (schema.is_bool()) return schema.boolean() ? Fault() : fault_at(place, "is not allowed here");
  const Json* types = of_texts_ && given.is_string() ? find(schema, "type") : nullptr;
  if (!spend(kWorkOfSchema + (types != nullptr ? given.text().size() : 0))) return "";
  const std::optional<Json> read = types != nullptr ? read_as(*types, given.text()) : std::nullopt;
  const Json& value = read ? *read : given;
  Fault fault;
  ++depth_;
  for (const auto part :
       {&Checker::kind, &Checker::number, &Checker::text, &Checker::list, &Checker::object, &Checker::others})
    if (!fault) fault = (this->*part)(schema, value, place);
  --depth_;
  return fault;
}

Checker::Fault Checker::kind(const Json& schema, const Json& value, const Place& place) {
  if (const Json* types = find(schema, "type")) {
    const auto fits = [&](const Json& type) { return is_of_type(value, type.text()); };
    if (types->is_array() ? std::ranges::none_of(types->items(), fits) : !fits(*types))
      return fault_at(place, shown(value) + " is not of type " + type_names(*types));
  }
  if (const Json* wanted = find(schema, "const")) {
    if (!spend(work_to_compare(*wanted))) return "";
    if (!same(*wanted, value)) return fault_at(place, shown(value) + " is not " + shown(*wanted));
  }
  const Json* wanted = find(schema, "enum");
  if (wanted == nullptr) return std::nullopt;
  if (!spend(work_to_compare(*wanted))) return "";
  if (std::ranges::none_of(wanted->items(), [&](const Json& one) { return same(one, value); }))
    return fault_at(place, shown(value) + " is not one of " + listed(*wanted));
  return std::nullopt;
}

Checker::Fault Checker::number(const Json& schema, const Json& value, const Place& place) {
  if (!is_number(value)) return std::nullopt;
  const auto against = [&](const char* keyword, const char* how, const auto& wrong) -> Fault {
    const Json* limit = find(schema, keyword);
    if (limit == nullptr || !wrong(value, *limit)) return std::nullopt;
    return fault_at(place, shown(value) + how + shown(*limit));
  };
  const auto less = [](const Json& a, const Json& b) { return exact(a) < exact(b); };
  const auto more = [](const Json& a, const Json& b) { return exact(a) > exact(b); };
  if (Fault fault = against("minimum", " is less than ", less)) return fault;
  if (Fault fault = against("maximum", " is more than ", more)) return fault;
  if (Fault fault = against("exclusiveMinimum", " is not more than ", std::not_fn(more))) return fault;
  if (Fault fault = against("exclusiveMaximum", " is not less than ", std::not_fn(less))) return fault;
  return against("multipleOf", " is not a multiple of ", std::not_fn(is_multiple));
}

Checker::Fault Checker::text(const Json& schema, const Json& value, const Place& place) {
  if (!value.is_string()) return std::nullopt;
  const std::string& text = value.text();
  if (find(schema, "minLength") != nullptr || find(schema, "maxLength") != nullptr) {
    if (!spend(text.size() / kBytesOfUnit)) return "";
    const auto size = std::ranges::count_if(text, [](unsigned char byte) { return (byte & 0xC0U) != 0x80; });
    if (Fault fault =
            wrong_count(schema, static_cast<std::size_t>(size), "minLength", "maxLength", "characters", place))
      return fault;
  }
  if (const Json* pattern = find(schema, "pattern"); pattern != nullptr && !matches(pattern->text(), text))
    return fault_at(place, shown(value) + " does not match " + pattern->text());
  return std::nullopt;
}

bool Checker::matches(const std::string& pattern, const std::string& text) {
  constexpr std::size_t kWorkOfCharacter = 16;
  return spend(text.size() * (kWorkOfCharacter + pattern.size() / 4)) &&
         std::regex_search(text, rules_.patterns.find(pattern)->second, std::regex_constants::match_continuous);
}

Checker::Fault Checker::list(const Json& schema, const Json& value, const Place& place) {
  if (!value.is_array()) return std::nullopt;
  const Json::Array& items = value.items();
  if (!spend(kWorkOfValue * items.size())) return "";
  if (Fault fault = wrong_count(schema, items.size(), "minItems", "maxItems", "items", place)) return fault;
  const Json* first = find(schema, "prefixItems");
  const Json* rest = find(schema, "items");
  if (rest != nullptr && rest->is_array()) {  // as drafts before 2020 have it
    first = rest;
    rest = find(schema, "additionalItems");
  }
  const std::size_t own = first != nullptr ? first->items().size() : 0;
  for (std::size_t i = 0; i < items.size(); ++i) {
    const Json* one = i < own ? &first->items()[i] : rest;
    if (one == nullptr) break;
    if (Fault fault = check(*one, items[i], {.above = &place, .index = i})) return fault;
  }
  if (const Json* unique = find(schema, "uniqueItems"); unique != nullptr && unique->boolean())
    if (Fault fault = repeated(value, place)) return fault;
  return contained(schema, value, place);
}

Checker::Fault Checker::repeated(const Json& list, const Place& place) {
  const Json::Array& items = list.items();
  if (!spend(kRoundsOfSorting * work_to_compare(list))) return "";
  std::vector<std::size_t> row(items.size());
  std::iota(row.begin(), row.end(), 0U);
  std::ranges::stable_sort(row, [&](std::size_t a, std::size_t b) { return order(items[a], items[b]) < 0; });
  std::size_t first = items.size();
  for (std::size_t i = 1; i < row.size(); ++i)
    if (same(items[row[i - 1]], items[row[i]])) first = std::min(first, row[i]);
  if (first == items.size()) return std::nullopt;
  return fault_at({.above = &place, .index = first}, shown(items[first]) + " is a duplicate");
}

Checker::Fault Checker::contained(const Json& schema, const Json& list, const Place& place) {
  const Json* wanted = find(schema, "contains");
  if (wanted == nullptr) return std::nullopt;
  std::size_t count = 0;
  Fault last;
  for (std::size_t i = 0; i < list.items().size(); ++i) {
    Fault fault = check(*wanted, list.items()[i], {.above = &place, .index = i});
    if (fault)
      last = std::move(fault);
    else
      ++count;
  }
  if (count == 0 && find(schema, "minContains") == nullptr)
    return fault_at(place, "no item matches the contains schema" + (last ? "; " + *last : ""));
  return wrong_count(schema, count, "minContains", "maxContains", "matching items", place);
}

Checker::Fault Checker::object(const Json& schema, const Json& value, const Place& place) {
  if (!value.is_object()) return std::nullopt;
  const Json* names = find(schema, "required");
  if (!spend(kWorkOfValue * (value.members().size() + (names != nullptr ? names->items().size() : 0)))) return "";
  if (names != nullptr)
    if (Fault fault = missing(*names, value, "", place)) return fault;
  for (const auto& [name, inner] : value.members())
    if (Fault fault = member(schema, name, inner, {.above = &place, .name = name})) return fault;
  if (Fault fault = wrong_count(schema, value.members().size(), "minProperties", "maxProperties", "members", place))
    return fault;
  return dependent(schema, value, place);
}

Checker::Fault Checker::member(const Json& schema, const std::string& name, const Json& value, const Place& place) {
  bool known = false;
  if (!spend(kWorkOfValue + name.size() / kBytesOfUnit)) return "";
  if (const Json* names = find(schema, "propertyNames"))
    if (Fault fault = check(*names, Json(name), place)) return "the name " + *fault;
  if (const Json* properties = find(schema, "properties"))
    if (const Json* own = find(*properties, name)) {
      known = true;
      if (Fault fault = check(*own, value, place)) return fault;
    }
  if (const Json* patterns = find(schema, "patternProperties"))
    for (const auto& [pattern, own] : patterns->members()) {
      if (!matches(pattern, name)) continue;
      known = true;
      if (Fault fault = check(own, value, place)) return fault;
    }
  const Json* unknown = known ? nullptr : find(schema, "additionalProperties");
  return unknown != nullptr ? check(*unknown, value, place) : Fault();
}

Checker::Fault Checker::dependent(const Json& schema, const Json& object, const Place& place) {
  for (const char* keyword : {"dependencies", "dependentRequired", "dependentSchemas"}) {
    const Json* all = find(schema, keyword);
    if (all == nullptr) continue;
    for (const auto& [name, wants] : all->members()) {
      if (!spend(kWorkOfValue * (1 + wants.items().size()))) return "";
      if (find(object, name) == nullptr) continue;
      Fault fault =
          wants.is_array() ? missing(wants, object, ", required by " + name, place) : check(wants, object, place);
      if (fault) return fault;
    }
  }
  return std::nullopt;
}

Checker::Fault Checker::others(const Json& schema, const Json& value, const Place& place) {
  if (const Json* reference = find(schema, "$ref"))
    if (Fault fault = check(*rules_.references.find(reference->text())->second, value, place)) return fault;
  if (const Json* all = find(schema, "allOf"))
    for (const Json& one : all->items())
      if (Fault fault = check(one, value, place)) return fault;
  if (const Json* any = find(schema, "anyOf"))
    if (Fault fault = alternatives(*any, false, value, place)) return fault;
  if (const Json* one = find(schema, "oneOf"))
    if (Fault fault = alternatives(*one, true, value, place)) return fault;
  if (const Json* excluded = find(schema, "not"); excluded != nullptr && !check(*excluded, value, place))
    return fault_at(place, shown(value) + " is excluded by the schema");
  if (const Json* condition = find(schema, "if"))
    if (const Json* then = find(schema, check(*condition, value, place) ? "else" : "then"))
      return check(*then, value, place);
  return std::nullopt;
}

Checker::Fault Checker::alternatives(const Json& schemas, bool one_only, const Json& value, const Place& place) {
  std::size_t fitting = 0;
  std::size_t refused = 0;
  std::string why;
  for (const Json& schema : schemas.items()) {
    const Fault fault = check(schema, value, place);
    if (!fault && (++fitting > 1 || !one_only)) break;
    if (fault && ++refused <= kAlternativesShownMax) why += (why.empty() ? "" : "; or ") + *fault;
  }
  if (fitting > 1) return fault_at(place, shown(value) + " matches more than one oneOf alternative");
  return fitting == 1 ? Fault() : why;
}

}  // namespace conclave::inline v1::internal
