// Holds a document against a schema, down to the first fault. For one document and one thread.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "conclave/result.h"
#include "place.h"
#include "rules.h"

namespace conclave::inline v1::internal {

class Checker {
 public:
  // `dotted_names`: "pool.size" and `pool: {size: ...}` are the same property; see regroup.h.
  Checker(const SchemaRules& rules, bool dotted_names) : rules_(rules), dotted_names_(dotted_names) {}

  Status check(const Value& document);  // kInvalidArgument with the place and what is wrong there

  // Untyped values that equal an `enum` or `const` string only without their surrounding white space.
  const std::vector<std::string>& padded_names() const { return padded_names_; }

 private:
  struct Violation {
    Violation(std::string text) : message(std::move(text)) {}
    Violation(const char* text) : message(text) {}
    std::string message;
    std::uint32_t line = 0;
  };
  using Fault = std::optional<Violation>;

  Fault check(const Value& schema, const Value& given, const Place& place);

  // What the keywords of one kind have against the value; each leaves values alone that are not of its kind.
  Fault kind(const Value& schema, const Value& value, const Place& place);
  Fault number(const Value& schema, const Value& value, const Place& place);
  Fault text(const Value& schema, const Value& value, const Place& place);
  Fault list(const Value& schema, const Value& value, const Place& place);
  Fault object(const Value& schema, const Value& value, const Place& place);
  Fault others(const Value& schema, const Value& value, const Place& place);  // other schemas, for the same value

  Fault members(const Value& schema, const Value& mapping, const Place& place);
  Fault repeated(const Value& list, const Place& place);
  Fault contained(const Value& schema, const Value& list, const Place& place);
  Fault member(const Value& schema, const std::string& name, const Value& value, const Place& place);
  Fault dependent(const Value& schema, const Value& object, const Place& place);
  Fault alternatives(const Value& schemas, bool one_only, const Value& value, const Place& place);

  bool equals(const Value& wanted, const Value& value);
  bool is_allowed(std::span<const Value> allowed, const Value& value, const Place& place);
  bool matches(const std::string& pattern, const std::string& text, const Place& place);
  // Before any work that grows with a value: a schema may ask for it as often as it has lines. False: it takes too
  // long; leave it, as what is found from now on does not count.
  bool spend(std::size_t work);

  const SchemaRules& rules_;
  const bool dotted_names_;
  std::vector<std::string> padded_names_;
  std::optional<std::string> pattern_failure_;  // which pattern exceeded a limit
  std::size_t spent_ = 0;
  std::size_t depth_ = 0;
};

}  // namespace conclave::inline v1::internal
