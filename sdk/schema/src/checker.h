// Holds a document against a schema, down to the first fault. For one document and one thread.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "conclave/result.h"
#include "evaluation.h"
#include "interpreter.h"
#include "schema_stack.h"
#include "typed_check.h"

namespace conclave::inline v1::internal {

class Checker {
 public:
  // `retyped`: a reloader's second reading, in which unquoted values have the types that a publisher gives them.
  Checker(const SchemaRules& rules, CheckMode mode, HiddenMembers hidden = nullptr, bool retyped = false)
      : evaluation_(rules, mode, retyped),
        hidden_(std::move(hidden)),
        scalars_were_text_(retyped && mode == CheckMode::kCoercing),
        text_mode_(mode) {}

  Status check(const Value& document);  // kInvalidArgument with the place and what is wrong there

  // Untyped values that equal an `enum` or `const` string only without their surrounding white space.
  const std::vector<std::string>& padded_names() const { return padded_names_; }

 private:
  struct Violation {
    Violation(ErrorText text) : message(std::move(text)) {}
    Violation(const char* text) : message(text) {}
    ErrorText message;
    config::Position position = {};
  };
  using Fault = std::optional<Violation>;

  Fault check(const Value& schema, const Value& given, const Place& place);
  Fault keywords(const Value& schema, const Value& value, const Place& place);
  bool holds(const Value& condition, const Value& value, const Place& place);

  // What the keywords of one kind have against the value; each leaves values alone that are not of its kind.
  Fault kind(const Value& schema, const Value& value, const Place& place);
  Fault number(const Value& schema, const Value& value, const Place& place);
  Fault text(const Value& schema, const Value& value, const Place& place);
  Fault list(const Value& schema, const Value& value, const Place& place);
  Fault object(const Value& schema, const Value& value, const Place& place);
  Fault others(const Value& schema, const Value& value, const Place& place);  // other schemas, for the same value

  Fault members(const Value& schema, const Value& mapping, const Place& place);
  Fault missing(const Value& names, const Value& object, const std::string& why, const Place& place);
  Fault repeated(const Value& list, const Place& place);
  Fault contained(const Value& schema, const Value& list, const Place& place);
  Fault member(const Value& schema, const std::string& name, const Value& value, const Place& place);
  Fault dependent(const Value& schema, const Value& object, const Place& place);
  Fault alternatives(const Value& schemas, bool one_only, const Value& value, const Place& place);
  Fault ambiguous(const Value& schemas, const Value& value, const Place& place);

  using Names = std::set<std::string, std::less<>>;
  Fault unevaluated(const Value& schema, const Value& value, const Names& evaluated, const Place& place);
  Fault unevaluated_member(const Value& rule, const Value& value, const Names& evaluated, const Place& place);
  Fault evaluate(const Value& schema, const Value& value,
                 const Place& place);  // checks a member or item, and records it

  bool is_hidden(const Place& place);
  bool equals(const Value& wanted, const Value& value);
  bool is_allowed(std::span<const Value> allowed, const Value& value, const Place& place);
  const Value* find(const Value& schema, std::string_view keyword) const {
    return evaluation_.keyword(schema, keyword);
  }
  bool spend(std::size_t work) { return evaluation_.spend(work); }

  Evaluation evaluation_;
  const HiddenMembers hidden_;
  const bool scalars_were_text_;
  SchemaStack stack_{evaluation_};
  Interpreter interpreter_{evaluation_, stack_};
  CheckMode text_mode_;        // the evaluation's mode, except within ambiguous()
  bool in_condition_ = false;  // see AppliedSchema
  std::vector<std::string> padded_names_;

  // For unevaluatedProperties and unevaluatedItems: the names or indexes that the current subschema has evaluated.
  struct Record {
    const Place* place = nullptr;
    Names* evaluated = nullptr;
  };
  Record record_;
};

}  // namespace conclave::inline v1::internal
