// What the parts of one check share: the schema's keywords and patterns, and the work limit.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "place.h"
#include "rules.h"

namespace conclave::inline v1::internal {

// A few lines of schema can ask for unlimited work ({"$ref": "#"}). A unit is about 20 ns.
constexpr std::size_t kWorkMax = 64'000'000;
constexpr std::size_t kWorkOfSchema = 64;   // looking for each keyword
constexpr std::size_t kWorkOfValue = 4;     // finding one, or comparing two
constexpr std::size_t kWorkOfParsing = 64;  // reading untyped text as a number
constexpr std::size_t kBytesOfUnit = 16;
constexpr std::size_t kRoundsOfSorting = 16;

// docs/reference/schemas.md has the rules of each mode.
enum class CheckMode : std::uint8_t {
  kTyped,     // exactly the specification
  kFlat,      // dotted names nest, and a text gets one type from all the schemas that apply to it
  kCoercing,  // dotted names nest, each `type` converts a text for itself, and keywords of all drafts count
};

class Evaluation {
 public:
  // `all_drafts`: the keywords of all drafts count in kFlat, too.
  Evaluation(const SchemaRules& rules, CheckMode mode, bool all_drafts = false)
      : rules_(rules),
        mode_(mode),
        draft_(all_drafts || mode == CheckMode::kCoercing ? Draft::kUndeclared : rules.draft) {}

  CheckMode mode() const { return mode_; }
  Draft draft() const { return draft_; }
  const Value& root() const { return rules_.root; }

  // Null if the keyword is absent, or has no effect in the schema's draft.
  const Value* keyword(const Value& schema, std::string_view name) const {
    const Value* found = schema.find(name);
    return found != nullptr && draft() != Draft::kUndeclared && rules_.ignored.contains(found) ? nullptr : found;
  }
  const Value* referenced(const Value& schema) const;  // null without a $ref
  const Value* item_schema(const Value& schema, std::size_t index) const;

  bool matches(const std::string& pattern, std::string_view text, const Place& place);

  // Call before any work that grows with the input. After false, results no longer count, and status() is an error.
  bool spend(std::size_t work) { return (spent_ += work) <= kWorkMax; }
  Status status() const;

 private:
  const SchemaRules& rules_;
  const CheckMode mode_;
  const Draft draft_;
  std::optional<ErrorText> pattern_failure_;  // which pattern exceeded a limit
  std::size_t spent_ = 0;
};

std::size_t work_to_compare(const Value& value);

}  // namespace conclave::inline v1::internal
