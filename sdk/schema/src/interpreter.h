// Gives untyped text its type, and dotted names their nesting, for the subschema at the top of a SchemaStack.
#pragma once

#include <optional>

#include "expectation.h"
#include "schema_stack.h"

namespace conclave::inline v1::internal {

// Each function returns null if the value is to be checked as it is.
class Interpreter {
 public:
  Interpreter(Evaluation& evaluation, SchemaStack& stack)
      : evaluation_(evaluation), stack_(stack), expectations_(evaluation) {}

  std::optional<Value> typed(CheckMode mode, const Value& schema, const Value& value);
  std::optional<Value> regrouped(const Value& schema, const Value& mapping);
  std::optional<Value> with_typed_items(const Value& list, const Place& place);  // so that "1, 1.0" has a duplicate
  bool allows_every_type() { return allowed_types(stack_.applied(), expectations_) == kAnyType; }

 private:
  std::optional<Value> coerced_text(const Value& schema, const Value& text);
  std::optional<Value> flat_text(const AppliedSchemas& schemas, bool needs_type, const Value& text);
  TypeSet allowed_types(const AppliedSchemas& schemas, Expectations& expectations);

  Evaluation& evaluation_;
  SchemaStack& stack_;
  Expectations expectations_;
};

}  // namespace conclave::inline v1::internal
