// What kind of value a schema expects, including through its $ref, allOf, anyOf, oneOf and conditions.
#pragma once

#include <cstddef>
#include <set>
#include <string_view>
#include <unordered_map>

#include "evaluation.h"
#include "untyped.h"

namespace conclave::inline v1::internal {

struct Expectation {
  TypeSet types = kAnyType;  // a value of any other type is invalid
  bool describes_object = false;
  std::set<std::string_view> names = {};  // the properties that it mentions
  std::set<const Value*> maps = {};       // its subschemas that have rules for properties without naming them
};

// The properties that `schema` itself declares, requires or depends on.
std::set<std::string_view> mentioned_names(Evaluation& evaluation, const Value& schema);

// Computes each schema's expectation once.
class Expectations {
 public:
  // With `untyped`, an enum or const only allows the types in which that text can equal it.
  explicit Expectations(Evaluation& evaluation, const Value* untyped = nullptr)
      : evaluation_(evaluation), untyped_(untyped) {}

  const Expectation& of(const Value& schema);

 private:
  Expectation of_own_keywords(const Value& schema);
  void add_subschemas(const Value& schema, Expectation& expectation);
  TypeSet type_of_constant(const Value& constant);

  Evaluation& evaluation_;
  const Value* const untyped_;
  std::unordered_map<const Value*, Expectation> known_;
  std::size_t depth_ = 0;
};

}  // namespace conclave::inline v1::internal
