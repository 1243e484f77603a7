#include "checker.h"

#include <algorithm>
#include <functional>
#include <numeric>
#include <vector>

#include "conclave/fields.h"
#include "regroup.h"
#include "values.h"

namespace conclave::inline v1::internal {

namespace {

// A few lines of schema can ask for more than anybody waits for, or without end ({"$ref": "#"}). In units of work of
// some 20 ns.
constexpr std::size_t kWorkMax = 64'000'000;
constexpr std::size_t kWorkOfSchema = 64;   // looking for each keyword
constexpr std::size_t kWorkOfValue = 4;     // finding one, or comparing two
constexpr std::size_t kWorkOfParsing = 64;  // reading untyped text as a number
constexpr std::size_t kBytesOfUnit = 16;
constexpr std::size_t kRoundsOfSorting = 16;
constexpr std::size_t kDepthMax = 500;
constexpr std::size_t kAlternativesShownMax = 3;

std::optional<std::string> wrong_count(const Value& schema, std::size_t count, const char* least, const char* most,
                                       const char* what, const Place& place) {
  const Value* low = schema.find(least);
  const Value* high = schema.find(most);
  if (low != nullptr && count < low->number)
    return fault_at(place, std::to_string(count) + " " + what + ", at least " + shown(*low) + " required");
  if (high != nullptr && count > high->number)
    return fault_at(place, std::to_string(count) + " " + what + ", at most " + shown(*high) + " allowed");
  return std::nullopt;
}

std::size_t work_to_compare(const Value& value) {
  std::size_t work = kWorkOfValue + value.text.size() / kBytesOfUnit;
  for (const Value& item : value.items) work += work_to_compare(item);
  for (const auto& [name, member] : value.members) work += name.size() / kBytesOfUnit + work_to_compare(member);
  return work;
}

std::string type_names(const Value& types) {  // one, or a list
  std::string all = types.text;
  for (const Value& type : types.items) all += (all.empty() ? "" : " or ") + type.text;
  return all;
}

std::optional<std::string> missing(const Value& names, const Value& object, const std::string& why,
                                   const Place& place) {
  for (const Value& name : names.items)
    if (object.find(name.text) == nullptr) return fault_at({.above = &place, .name = name.text}, "missing" + why);
  return std::nullopt;
}

}  // namespace

Status Checker::check(const Value& document) {
  const Fault fault = check(rules_.root, document, {});
  if (pattern_failure_) return fail(Code::kInvalidArgument, *pattern_failure_);
  if (spent_ > kWorkMax)
    return fail(Code::kInvalidArgument, "the schema recurses infinitely or exceeds the validation work limit");
  if (fault) return config::error_at({.line = fault->line}, fault->message);
  return {};
}

bool Checker::spend(std::size_t work) {
  spent_ += depth_ < kDepthMax ? work : kWorkMax + 1;
  return spent_ <= kWorkMax;
}

Checker::Fault Checker::check(const Value& schema, const Value& given, const Place& place) {
  const bool untyped = given.is(Value::Kind::kUntyped);
  const Value* types = untyped ? schema.find("type") : nullptr;
  if (!spend(kWorkOfSchema + (untyped ? kWorkOfParsing : 0) + (types != nullptr ? given.text.size() : 0))) return "";
  const std::optional<Value> read = types != nullptr ? read_as(*types, given) : std::nullopt;
  const Value& value = read ? *read : given;
  Fault fault;
  if (schema.is(Value::Kind::kBoolean) && !is_true(schema)) fault = fault_at(place, "is not allowed here");
  ++depth_;
  for (const auto part :
       {&Checker::kind, &Checker::number, &Checker::text, &Checker::list, &Checker::object, &Checker::others})
    if (!fault && !schema.members.empty()) fault = (this->*part)(schema, value, place);
  --depth_;
  // The first line of a document says nothing about a fault of the document as a whole.
  if (fault && fault->line == 0 && place.above != nullptr) fault->line = given.position.line;
  return fault;
}

Checker::Fault Checker::kind(const Value& schema, const Value& value, const Place& place) {
  if (const Value* types = schema.find("type")) {
    const auto fits = [&](const Value& type) { return is_of_type(value, type.text); };
    if (types->is(Value::Kind::kList) ? std::ranges::none_of(types->items, fits) : !fits(*types))
      return fault_at(place, shown(value) + " is not of type " + type_names(*types));
  }
  if (const Value* wanted = schema.find("const")) {
    if (!spend(work_to_compare(*wanted))) return "";
    if (!is_allowed({wanted, 1}, value, place)) return fault_at(place, shown(value) + " is not " + shown(*wanted));
  }
  const Value* wanted = schema.find("enum");
  if (wanted == nullptr) return std::nullopt;
  if (!spend(work_to_compare(*wanted))) return "";
  if (!is_allowed(wanted->items, value, place))
    return fault_at(place, shown(value) + " is not one of " + listed(*wanted));
  return std::nullopt;
}

bool Checker::is_allowed(std::span<const Value> allowed, const Value& value, const Place& place) {
  if (std::ranges::any_of(allowed, [&](const Value& one) { return equals(one, value); })) return true;
  if (!value.is(Value::Kind::kUntyped) || !spend(value.text.size() / kBytesOfUnit)) return false;
  const std::string_view word = trim_value(value.text);
  if (std::ranges::none_of(allowed, [&](const Value& one) { return is_text(one) && one.text == word; })) return false;
  std::string name = dotted_name(place, std::string::npos);
  spend(kWorkOfSchema * name.size());
  padded_names_.push_back(std::move(name));
  return true;
}

// Untyped text, at any depth, is read as the type of the value that it is compared with.
bool Checker::equals(const Value& wanted, const Value& value) {
  if (value.is(Value::Kind::kUntyped) && !is_text(wanted)) {
    if (!spend(kWorkOfParsing + value.text.size() / kBytesOfUnit)) return false;
    if (wanted.is(Value::Kind::kNumber)) return number_of(value) == wanted.number;
    const auto flag = parse_bool(value.text);
    return wanted.is(Value::Kind::kBoolean) && flag && *flag == is_true(wanted);
  }
  if (!wanted.is_collection() || wanted.kind != value.kind) return order(wanted, value) == 0;
  return std::ranges::equal(wanted.items, value.items,
                            [this](const Value& a, const Value& b) { return equals(a, b); }) &&
         std::ranges::equal(wanted.members, value.members, [this](const auto& a, const auto& b) {
           return a.first == b.first && equals(a.second, b.second);
         });
}

Checker::Fault Checker::number(const Value& schema, const Value& value, const Place& place) {
  const std::optional<long double> read = number_of(value);
  if (!read) return std::nullopt;
  const auto against = [&, number = *read](const char* keyword, const char* how, const auto& wrong) -> Fault {
    const Value* limit = schema.find(keyword);
    if (limit == nullptr || !wrong(number, limit->number)) return std::nullopt;
    return fault_at(place, config::printable(trim_value(value.text)) + how + shown(*limit));
  };
  if (Fault fault = against("minimum", " is less than ", std::less<>())) return fault;
  if (Fault fault = against("maximum", " is more than ", std::greater<>())) return fault;
  if (Fault fault = against("exclusiveMinimum", " is not more than ", std::less_equal<>())) return fault;
  if (Fault fault = against("exclusiveMaximum", " is not less than ", std::greater_equal<>())) return fault;
  return against("multipleOf", " is not a multiple of ", std::not_fn(is_multiple));
}

Checker::Fault Checker::text(const Value& schema, const Value& value, const Place& place) {
  if (!is_text(value)) return std::nullopt;
  const std::string& text = value.text;
  if (schema.find("minLength") != nullptr || schema.find("maxLength") != nullptr) {
    if (!spend(text.size() / kBytesOfUnit)) return "";
    const auto size = std::ranges::count_if(text, [](unsigned char byte) { return (byte & 0xC0U) != 0x80; });
    if (Fault fault =
            wrong_count(schema, static_cast<std::size_t>(size), "minLength", "maxLength", "characters", place))
      return fault;
  }
  if (const Value* pattern = schema.find("pattern"); pattern != nullptr && !matches(pattern->text, text, place))
    return fault_at(place, shown(value) + " does not match " + config::printable(pattern->text, 200));
  return std::nullopt;
}

bool Checker::matches(const std::string& pattern, const std::string& text, const Place& place) {
  if (!spend(kWorkOfSchema + (pattern.size() + text.size()) / kBytesOfUnit)) return false;
  const Pattern::Match match = rules_.patterns.find(pattern)->second.search(text, spent_, kWorkMax);
  if (match == Pattern::Match::kLimitExceeded) {
    pattern_failure_ = fault_at(place, "matching " + shown(string_value(text)) + " against " +
                                           config::printable(pattern, 200) + " exceeds the work or memory limit");
    spend(kWorkMax + 1);
  }
  return match == Pattern::Match::kYes;
}

Checker::Fault Checker::list(const Value& schema, const Value& value, const Place& place) {
  if (!value.is(Value::Kind::kList)) return std::nullopt;
  const std::vector<Value>& items = value.items;
  if (!spend(kWorkOfValue * items.size())) return "";
  if (Fault fault = wrong_count(schema, items.size(), "minItems", "maxItems", "items", place)) return fault;
  const Value* first = schema.find("prefixItems");
  const Value* rest = schema.find("items");
  if (rest != nullptr && rest->is(Value::Kind::kList)) {  // as drafts before 2020 have it
    first = rest;
    rest = schema.find("additionalItems");
  }
  const std::size_t own = first != nullptr ? first->items.size() : 0;
  for (std::size_t i = 0; i < items.size(); ++i) {
    const Value* one = i < own ? &first->items[i] : rest;
    if (one == nullptr) break;
    if (Fault fault = check(*one, items[i], {.above = &place, .index = i})) return fault;
  }
  if (const Value* unique = schema.find("uniqueItems"); unique != nullptr && is_true(*unique))
    if (Fault fault = repeated(value, place)) return fault;
  return contained(schema, value, place);
}

Checker::Fault Checker::repeated(const Value& list, const Place& place) {
  const std::vector<Value>& items = list.items;
  if (!spend(kRoundsOfSorting * work_to_compare(list))) return "";
  std::vector<std::size_t> row(items.size());
  std::iota(row.begin(), row.end(), 0U);
  std::ranges::stable_sort(row, [&](std::size_t a, std::size_t b) { return order(items[a], items[b]) < 0; });
  std::size_t first = items.size();
  for (std::size_t i = 1; i < row.size(); ++i)
    if (order(items[row[i - 1]], items[row[i]]) == 0) first = std::min(first, row[i]);
  if (first == items.size()) return std::nullopt;
  Violation duplicate = fault_at({.above = &place, .index = first}, shown(items[first]) + " is a duplicate");
  duplicate.line = items[first].position.line;
  return duplicate;
}

Checker::Fault Checker::contained(const Value& schema, const Value& list, const Place& place) {
  const Value* wanted = schema.find("contains");
  if (wanted == nullptr) return std::nullopt;
  std::size_t count = 0;
  Fault last;
  for (std::size_t i = 0; i < list.items.size(); ++i) {
    Fault fault = check(*wanted, list.items[i], {.above = &place, .index = i});
    if (fault)
      last = std::move(fault);
    else
      ++count;
  }
  if (count == 0 && schema.find("minContains") == nullptr)
    return fault_at(place, "no item matches the contains schema" + (last ? "; " + last->message : ""));
  return wrong_count(schema, count, "minContains", "maxContains", "matching items", place);
}

Checker::Fault Checker::object(const Value& schema, const Value& value, const Place& place) {
  if (!value.is(Value::Kind::kMapping)) return std::nullopt;
  if (!dotted_names_) return members(schema, value, place);
  const auto count = [&](const char* keyword) {
    const Value* names = schema.find(keyword);
    return names != nullptr ? names->items.size() + names->members.size() : 0;
  };
  std::size_t work = kRoundsOfSorting * (count("properties") + count("required"));
  for (const auto& member : value.members) work += kWorkOfValue + member.first.size();
  if (!spend(work)) return "";
  const std::optional<Value> regrouped = regroup(schema, value);
  if (regrouped && !spend(kRoundsOfSorting * work_to_compare(*regrouped))) return "";
  return members(schema, regrouped ? *regrouped : value, place);
}

Checker::Fault Checker::members(const Value& schema, const Value& value, const Place& place) {
  const Value* names = schema.find("required");
  if (!spend(kWorkOfValue * (value.members.size() + (names != nullptr ? names->items.size() : 0)))) return "";
  if (names != nullptr)
    if (Fault fault = missing(*names, value, "", place)) return fault;
  for (const auto& [name, inner] : value.members)
    if (Fault fault = member(schema, name, inner, {.above = &place, .name = name})) return fault;
  if (Fault fault = wrong_count(schema, value.members.size(), "minProperties", "maxProperties", "members", place))
    return fault;
  return dependent(schema, value, place);
}

Checker::Fault Checker::member(const Value& schema, const std::string& name, const Value& value, const Place& place) {
  bool known = false;
  if (!spend(kWorkOfValue + name.size() / kBytesOfUnit)) return "";
  if (const Value* names = schema.find("propertyNames"))
    if (Fault fault = check(*names, string_value(name), place)) return "the name " + fault->message;
  if (const Value* properties = schema.find("properties"))
    if (const Value* own = properties->find(name)) {
      known = true;
      if (Fault fault = check(*own, value, place)) return fault;
    }
  if (const Value* patterns = schema.find("patternProperties"))
    for (const auto& [pattern, own] : patterns->members) {
      if (!matches(pattern, name, place)) continue;
      known = true;
      if (Fault fault = check(own, value, place)) return fault;
    }
  const Value* unknown = known ? nullptr : schema.find("additionalProperties");
  return unknown != nullptr ? check(*unknown, value, place) : Fault();
}

Checker::Fault Checker::dependent(const Value& schema, const Value& object, const Place& place) {
  for (const char* keyword : {"dependencies", "dependentRequired", "dependentSchemas"}) {
    const Value* all = schema.find(keyword);
    if (all == nullptr) continue;
    for (const auto& [name, wants] : all->members) {
      if (!spend(kWorkOfValue * (1 + wants.items.size()))) return "";
      if (object.find(name) == nullptr) continue;
      Fault fault = wants.is(Value::Kind::kList) ? missing(wants, object, ", required by " + name, place)
                                                 : check(wants, object, place);
      if (fault) return fault;
    }
  }
  return std::nullopt;
}

Checker::Fault Checker::others(const Value& schema, const Value& value, const Place& place) {
  if (const Value* reference = schema.find("$ref"))
    if (Fault fault = check(*rules_.references.find(reference->text)->second, value, place)) return fault;
  if (const Value* all = schema.find("allOf"))
    for (const Value& one : all->items)
      if (Fault fault = check(one, value, place)) return fault;
  if (const Value* any = schema.find("anyOf"))
    if (Fault fault = alternatives(*any, false, value, place)) return fault;
  if (const Value* one = schema.find("oneOf"))
    if (Fault fault = alternatives(*one, true, value, place)) return fault;
  if (const Value* excluded = schema.find("not"); excluded != nullptr && !check(*excluded, value, place))
    return fault_at(place, shown(value) + " is excluded by the schema");
  if (const Value* condition = schema.find("if"))
    if (const Value* then = schema.find(check(*condition, value, place) ? "else" : "then"))
      return check(*then, value, place);
  return std::nullopt;
}

Checker::Fault Checker::alternatives(const Value& schemas, bool one_only, const Value& value, const Place& place) {
  std::size_t fitting = 0;
  std::size_t refused = 0;
  std::string why;
  for (const Value& schema : schemas.items) {
    const Fault fault = check(schema, value, place);
    if (!fault && (++fitting > 1 || !one_only)) break;
    if (fault && ++refused <= kAlternativesShownMax) why += (why.empty() ? "" : "; or ") + fault->message;
  }
  // The text 8 reads as both an integer and a string. Decide as YAML does.
  if (fitting > 1 && value.is(Value::Kind::kUntyped))
    return alternatives(schemas, true, with_natural_type(value), place);
  if (fitting > 1) return fault_at(place, shown(value) + " matches more than one oneOf alternative");
  return fitting == 1 ? Fault() : Fault(why);
}

}  // namespace conclave::inline v1::internal
