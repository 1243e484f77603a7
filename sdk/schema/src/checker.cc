#include "checker.h"

#include <algorithm>
#include <functional>
#include <numeric>
#include <vector>

#include "conclave/fields.h"
#include "untyped.h"

namespace conclave::inline v1::internal {

namespace {

constexpr std::size_t kDepthMax = 500;
constexpr std::size_t kPathPartBytesMax = 256;  // as long as the name of a key
constexpr std::size_t kAlternativesShownMax = 3;
constexpr std::size_t kReasonsBytesMax = 1000;  // nested alternatives multiply

std::optional<ErrorText> wrong_count(std::size_t count, const Value* low, const Value* high, const char* what,
                                     const Place& place) {
  if (low != nullptr && count < low->number)
    return fault_at(place,
                    ErrorText::value(std::to_string(count)) + " " + what + ", at least " + shown(*low) + " required");
  if (high != nullptr && count > high->number)
    return fault_at(place,
                    ErrorText::value(std::to_string(count)) + " " + what + ", at most " + shown(*high) + " allowed");
  return std::nullopt;
}

// In draft 4, 1.0 is not an integer.
bool is_written_as_fraction(const Value& value) {
  return value.is(Value::Kind::kNumber) && value.text.find_first_of(".eE") < value.text.find_first_of("xX");
}

std::string type_names(const Value& types) {  // one, or a list
  std::string all = types.text;
  for (const Value& type : types.items) all += (all.empty() ? "" : " or ") + type.text;
  return all;
}

}  // namespace

Status Checker::check(const Value& document) {
  const Fault fault = check(evaluation_.root(), document, {});
  if (auto finished = evaluation_.status(); !finished) return finished;
  if (fault) return config::error_at({.line = fault->position.line, .origin = fault->position.origin}, fault->message);
  return {};
}

Checker::Fault Checker::check(const Value& schema, const Value& given, const Place& place) {
  if (!spend(stack_.depth() < kDepthMax ? kWorkOfSchema : kWorkMax + 1)) return "";
  Fault fault;
  if (schema.is(Value::Kind::kBoolean) && !is_true(schema)) fault = fault_at(place, "is not allowed here");
  if (!schema.members.empty()) {
    stack_.push({&schema, in_condition_}, place);
    const std::optional<Value> read = interpreter_.typed(text_mode_, schema, given);
    fault = keywords(schema, read ? *read : given, place);
    stack_.pop();
  }
  // The first line of a document says nothing about a fault of the document as a whole.
  if (fault && fault->position.line == 0 && fault->position.origin == nullptr && place.above != nullptr)
    fault->position = given.position;
  return fault;
}

Checker::Fault Checker::keywords(const Value& schema, const Value& value, const Place& place) {
  const bool has_rest =
      value.is_collection() &&
      find(schema, value.is(Value::Kind::kList) ? "unevaluatedItems" : "unevaluatedProperties") != nullptr;
  const Record outer = record_;
  Names evaluated;
  if (has_rest || outer.place == &place) record_ = {&place, &evaluated};
  Fault fault;
  for (const auto part :
       {&Checker::kind, &Checker::number, &Checker::text, &Checker::list, &Checker::object, &Checker::others})
    if (!fault) fault = (this->*part)(schema, value, place);
  if (!fault && has_rest) fault = unevaluated(schema, value, Names(evaluated), place);
  if (!fault && outer.place == &place && spend(kRoundsOfSorting * evaluated.size())) outer.evaluated->merge(evaluated);
  record_ = outer;
  return fault;
}

bool Checker::holds(const Value& condition, const Value& value, const Place& place) {
  const bool outer = std::exchange(in_condition_, true);
  const Fault fault = check(condition, value, place);
  in_condition_ = outer;
  return !fault;
}

Checker::Fault Checker::kind(const Value& schema, const Value& value, const Place& place) {
  if (const Value* types = find(schema, "type")) {
    const bool fraction = evaluation_.draft() == Draft::k4 && is_written_as_fraction(value);
    if ((named_types(*types) & (fraction ? kFractionType : type_of(value))) == 0)
      return fault_at(place, shown_value(value) + " is not of type " + type_names(*types));
  }
  if (const Value* wanted = find(schema, "const")) {
    if (!spend(work_to_compare(*wanted))) return "";
    if (!is_allowed({wanted, 1}, value, place))
      return fault_at(place, shown_value(value) + " is not " + shown(*wanted));
  }
  const Value* wanted = find(schema, "enum");
  if (wanted == nullptr) return std::nullopt;
  if (!spend(work_to_compare(*wanted))) return "";
  if (!is_allowed(wanted->items, value, place))
    return fault_at(place, shown_value(value) + " is not one of " + listed(*wanted));
  return std::nullopt;
}

bool Checker::is_allowed(std::span<const Value> allowed, const Value& value, const Place& place) {
  if (std::ranges::any_of(allowed, [&](const Value& one) { return equals(one, value); })) return true;
  const bool may_be_padded = evaluation_.mode() == CheckMode::kFlat ? is_text(value) : value.is(Value::Kind::kUntyped);
  if (!may_be_padded || !spend(value.text.size() / kBytesOfUnit)) return false;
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
    return spend(kWorkOfParsing + value.text.size() / kBytesOfUnit) && reads_as(wanted, value);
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
  const auto against = [&, number = *read](const Value* limit, const char* how, const auto& right) -> Fault {
    if (limit == nullptr || right(number, limit->number)) return std::nullopt;  // NaN is within no limit
    return fault_at(place, ErrorText::value(config::printable(trim_value(value.text))) + how + shown(*limit));
  };
  const auto exclusive = [&](const char* keyword, const Value* inclusive) {
    const Value* limit = find(schema, keyword);
    if (limit == nullptr || limit->is(Value::Kind::kNumber)) return limit;
    return is_true(*limit) ? inclusive : nullptr;  // draft 4
  };
  const Value* low = find(schema, "minimum");
  const Value* high = find(schema, "maximum");
  if (Fault fault = against(low, " is less than ", std::greater_equal<>())) return fault;
  if (Fault fault = against(high, " is more than ", std::less_equal<>())) return fault;
  if (Fault fault = against(exclusive("exclusiveMinimum", low), " is not more than ", std::greater<>())) return fault;
  if (Fault fault = against(exclusive("exclusiveMaximum", high), " is not less than ", std::less<>())) return fault;
  return against(find(schema, "multipleOf"), " is not a multiple of ", is_multiple);
}

Checker::Fault Checker::text(const Value& schema, const Value& value, const Place& place) {
  // A string field would read an unquoted 1234, so {"minLength": 8} refuses it unless a `type` allows numbers.
  const bool was_text = scalars_were_text_ && (value.is(Value::Kind::kNumber) || value.is(Value::Kind::kBoolean));
  if (!is_text(value) && !(was_text && find(schema, "type") == nullptr && interpreter_.allows_every_type()))
    return std::nullopt;
  const std::string& text = value.text;
  if (find(schema, "minLength") != nullptr || find(schema, "maxLength") != nullptr) {
    if (!spend(text.size() / kBytesOfUnit)) return "";
    const auto size = std::ranges::count_if(text, [](unsigned char byte) { return (byte & 0xC0U) != 0x80; });
    if (Fault fault = wrong_count(static_cast<std::size_t>(size), find(schema, "minLength"), find(schema, "maxLength"),
                                  "characters", place))
      return fault;
  }
  if (const Value* pattern = find(schema, "pattern");
      pattern != nullptr && !evaluation_.matches(pattern->text, text, place))
    return fault_at(place, shown_value(value) + " does not match " + config::printable(pattern->text, 200));
  return std::nullopt;
}

Checker::Fault Checker::list(const Value& schema, const Value& value, const Place& place) {
  if (!value.is(Value::Kind::kList)) return std::nullopt;
  const std::vector<Value>& items = value.items;
  if (!spend(kWorkOfValue * items.size())) return "";
  if (Fault fault = wrong_count(items.size(), find(schema, "minItems"), find(schema, "maxItems"), "items", place))
    return fault;
  for (std::size_t i = 0; i < items.size(); ++i) {
    const Value* one = evaluation_.item_schema(schema, i);
    if (one == nullptr) break;
    if (Fault fault = evaluate(*one, items[i], {.above = &place, .index = i})) return fault;
  }
  if (const Value* unique = find(schema, "uniqueItems"); unique != nullptr && is_true(*unique)) {
    const std::optional<Value> typed = interpreter_.with_typed_items(value, place);
    if (Fault fault = repeated(typed ? *typed : value, place)) return fault;
  }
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
  Violation duplicate = fault_at({.above = &place, .index = first}, shown_value(items[first]) + " is a duplicate");
  duplicate.position = items[first].position;
  return duplicate;
}

Checker::Fault Checker::contained(const Value& schema, const Value& list, const Place& place) {
  const Value* wanted = find(schema, "contains");
  if (wanted == nullptr) return std::nullopt;
  std::size_t count = 0;
  Fault last;
  for (std::size_t i = 0; i < list.items.size(); ++i) {
    const Place item{.above = &place, .index = i};
    Fault fault = evaluation_.draft() >= Draft::k2020 ? evaluate(*wanted, list.items[i], item)
                                                      : check(*wanted, list.items[i], item);
    if (fault)
      last = std::move(fault);
    else
      ++count;
  }
  if (count == 0 && find(schema, "minContains") == nullptr)
    return fault_at(place, "no item matches the contains schema" + (last ? "; " + last->message : ""));
  return wrong_count(count, find(schema, "minContains"), find(schema, "maxContains"), "matching items", place);
}

Checker::Fault Checker::object(const Value& schema, const Value& value, const Place& place) {
  if (!value.is(Value::Kind::kMapping)) return std::nullopt;
  const std::optional<Value> regrouped = interpreter_.regrouped(schema, value);
  return members(schema, regrouped ? *regrouped : value, place);
}

// `if` and `not` see only the members that are visible.
bool Checker::is_hidden(const Place& place) {
  if (!hidden_ || in_condition_) return false;
  const std::string path = dotted_name(place, kPathPartBytesMax);
  return spend(kWorkOfSchema + path.size()) && hidden_(path);
}

Checker::Fault Checker::missing(const Value& names, const Value& object, const std::string& why, const Place& place) {
  for (const Value& name : names.items) {
    const Place member{.above = &place, .name = name.text};
    if (object.find(name.text) == nullptr && !is_hidden(member)) return fault_at(member, "missing" + why);
  }
  return std::nullopt;
}

Checker::Fault Checker::members(const Value& schema, const Value& value, const Place& place) {
  const Value* names = find(schema, "required");
  if (!spend(kWorkOfValue * (value.members.size() + (names != nullptr ? names->items.size() : 0)))) return "";
  if (names != nullptr)
    if (Fault fault = missing(*names, value, "", place)) return fault;
  for (const auto& [name, inner] : value.members)
    if (Fault fault = member(schema, name, inner, {.above = &place, .name = name})) return fault;
  if (Fault fault = wrong_count(value.members.size(), is_hidden(place) ? nullptr : find(schema, "minProperties"),
                                find(schema, "maxProperties"), "members", place))
    return fault;
  return dependent(schema, value, place);
}

Checker::Fault Checker::member(const Value& schema, const std::string& name, const Value& value, const Place& place) {
  bool known = false;
  if (!spend(kWorkOfValue + name.size() / kBytesOfUnit)) return "";
  if (const Value* names = find(schema, "propertyNames"))
    if (Fault fault = check(*names, string_value(name), place)) return "the name " + fault->message;
  if (const Value* properties = find(schema, "properties"))
    if (const Value* own = properties->find(name)) {
      known = true;
      if (Fault fault = evaluate(*own, value, place)) return fault;
    }
  if (const Value* patterns = find(schema, "patternProperties"))
    for (const auto& [pattern, own] : patterns->members) {
      if (!evaluation_.matches(pattern, name, place)) continue;
      known = true;
      if (Fault fault = evaluate(own, value, place)) return fault;
    }
  const Value* unknown = known ? nullptr : find(schema, "additionalProperties");
  return unknown != nullptr ? evaluate(*unknown, value, place) : Fault();
}

Checker::Fault Checker::dependent(const Value& schema, const Value& object, const Place& place) {
  for (const char* keyword : {"dependencies", "dependentRequired", "dependentSchemas"}) {
    const Value* all = find(schema, keyword);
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
  if (const Value* target = evaluation_.referenced(schema))
    if (Fault fault = check(*target, value, place)) return fault;
  if (const Value* all = find(schema, "allOf"))
    for (const Value& one : all->items)
      if (Fault fault = check(one, value, place)) return fault;
  if (const Value* any = find(schema, "anyOf"))
    if (Fault fault = alternatives(*any, false, value, place)) return fault;
  if (const Value* one = find(schema, "oneOf"))
    if (Fault fault = alternatives(*one, !is_hidden(place), value, place)) return fault;
  if (const Value* excluded = find(schema, "not"); excluded != nullptr && holds(*excluded, value, place))
    return fault_at(place, shown_value(value) + " is excluded by the schema");
  if (const Value* condition = find(schema, "if"))
    if (const Value* then = find(schema, holds(*condition, value, place) ? "then" : "else"))
      return check(*then, value, place);
  return std::nullopt;
}

Checker::Fault Checker::alternatives(const Value& schemas, bool one_only, const Value& value, const Place& place) {
  std::size_t fitting = 0;
  std::size_t refused = 0;
  ErrorText why;
  for (const Value& schema : schemas.items) {
    const Fault fault = check(schema, value, place);
    if (!fault && ++fitting > 1 && one_only) return ambiguous(schemas, value, place);
    if (!fault && !one_only && record_.place != &place) break;
    if (fault && ++refused <= kAlternativesShownMax && why.complete().size() < kReasonsBytesMax)
      why += (why.complete().empty() ? "" : "; or ") + fault->message;
  }
  return fitting > 0 ? Fault() : Fault(why);
}

// The text 8 reads as both an integer and a string. Try again without letting the alternatives choose its type.
Checker::Fault Checker::ambiguous(const Value& schemas, const Value& value, const Place& place) {
  if (value.is(Value::Kind::kUntyped)) return alternatives(schemas, true, with_natural_type(value), place);
  if (text_mode_ != CheckMode::kTyped && value.is_collection() && !(text_mode_ == CheckMode::kFlat && in_condition_)) {
    const CheckMode outer = std::exchange(text_mode_, CheckMode::kFlat);
    const auto fitting =
        std::ranges::count_if(schemas.items, [&](const Value& one) { return holds(one, value, place); });
    text_mode_ = outer;
    if (fitting == 1) return std::nullopt;
  }
  return fault_at(place, shown_value(value) + " matches more than one oneOf alternative");
}

Checker::Fault Checker::evaluate(const Value& schema, const Value& value, const Place& place) {
  Fault fault = check(schema, value, place);
  if (fault || record_.place != place.above || !spend(kWorkOfSchema + place.name.size())) return fault;
  const std::string name = place.index ? std::to_string(*place.index) : std::string(place.name);
  record_.evaluated->insert(name);
  // Another subschema may see the members of this one under dotted names.
  if (evaluation_.mode() != CheckMode::kTyped)
    for (const auto& member : value.members)
      if (spend(kWorkOfSchema + name.size() + member.first.size()))
        record_.evaluated->insert(name + '.' + member.first);
  return std::nullopt;
}

Checker::Fault Checker::unevaluated(const Value& schema, const Value& value, const Names& evaluated,
                                    const Place& place) {
  for (std::size_t i = 0; i < value.items.size(); ++i) {
    if (evaluated.contains(std::to_string(i))) continue;
    if (Fault fault = evaluate(*find(schema, "unevaluatedItems"), value.items[i], {.above = &place, .index = i}))
      return fault;
  }
  const std::optional<Value> regrouped = interpreter_.regrouped(schema, value);
  for (const auto& [name, member] : (regrouped ? *regrouped : value).members)
    if (Fault fault = unevaluated_member(*find(schema, "unevaluatedProperties"), member, evaluated, {&place, name}))
      return fault;
  return std::nullopt;
}

Checker::Fault Checker::unevaluated_member(const Value& rule, const Value& value, const Names& evaluated,
                                           const Place& place) {
  if (!spend(kWorkOfValue + place.name.size() / kBytesOfUnit)) return "";
  if (evaluated.contains(place.name)) return std::nullopt;
  const std::string prefix = std::string(place.name) + '.';
  const auto next = evaluated.lower_bound(prefix);
  const bool flattened = evaluation_.mode() != CheckMode::kTyped && !value.members.empty() && next != evaluated.end() &&
                         next->starts_with(prefix);
  if (!flattened) return evaluate(rule, value, place);
  for (const auto& [name, member] : value.members)
    if (Fault fault = unevaluated_member(rule, member, evaluated, {place.above, prefix + name})) return fault;
  return std::nullopt;
}

}  // namespace conclave::inline v1::internal
