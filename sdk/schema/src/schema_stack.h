// The subschemas that a check has entered, and from them all the schemas that apply to the current value.
//
// One subschema is too little to decide what a text or a dotted name means: {"maxItems": 2} needs the "type": "array"
// that stands behind a $ref, or in another allOf branch of an enclosing object.
#pragma once

#include <cstddef>
#include <vector>

#include "evaluation.h"

namespace conclave::inline v1::internal {

struct AppliedSchema {
  const Value* schema = nullptr;
  bool condition = false;  // it is only tested, as within `not` and `if`, so it gives no text a type
};
using AppliedSchemas = std::vector<AppliedSchema>;

// The subschemas that `outer` has for one of its members or items.
AppliedSchemas schemas_for(Evaluation& evaluation, const AppliedSchemas& outer, const Place& place);

class SchemaStack {
 public:
  explicit SchemaStack(Evaluation& evaluation) : evaluation_(evaluation) {}

  // `place` is that of the previous entry (the same object), or a member or item of it.
  void push(AppliedSchema schema, const Place& place) { entries_.push_back({schema, &place}); }
  void pop();
  std::size_t depth() const { return entries_.size(); }

  // Computed on demand. Valid until the stack changes.
  const AppliedSchemas& applied();

 private:
  struct Entry {
    AppliedSchema schema;
    const Place* place = nullptr;
  };

  void add_unconditional(AppliedSchemas added, AppliedSchemas& all);

  Evaluation& evaluation_;
  std::vector<Entry> entries_;
  std::vector<AppliedSchemas> applied_;  // for the first entries
};

}  // namespace conclave::inline v1::internal
