// Holds a document against a schema, down to the first fault. For one document and one thread.
#pragma once

#include <cstddef>
#include <optional>
#include <string>

#include "codec/json.h"
#include "conclave/result.h"
#include "place.h"
#include "rules.h"

namespace conclave::inline v1::internal {

class Checker {
 public:
  // `of_texts`: strings are taken for what `type` asks, as Fields reads them.
  Checker(const SchemaRules& rules, bool of_texts) : rules_(rules), of_texts_(of_texts) {}

  Status check(const Json& document);  // kInvalidArgument with the place and what is wrong there

 private:
  using Fault = std::optional<std::string>;

  Fault check(const Json& schema, const Json& given, const Place& place);

  // What the keywords of one kind have against the value; each leaves values alone that are not of its kind.
  Fault kind(const Json& schema, const Json& value, const Place& place);
  Fault number(const Json& schema, const Json& value, const Place& place);
  Fault text(const Json& schema, const Json& value, const Place& place);
  Fault list(const Json& schema, const Json& value, const Place& place);
  Fault object(const Json& schema, const Json& value, const Place& place);
  Fault others(const Json& schema, const Json& value, const Place& place);  // other schemas, for the same value

  Fault repeated(const Json& list, const Place& place);
  Fault contained(const Json& schema, const Json& list, const Place& place);
  Fault member(const Json& schema, const std::string& name, const Json& value, const Place& place);
  Fault dependent(const Json& schema, const Json& object, const Place& place);
  Fault alternatives(const Json& schemas, bool one_only, const Json& value, const Place& place);

  bool matches(const std::string& pattern, const std::string& text);
  // Before any work that grows with a value: a schema may ask for it as often as it has lines. False: it takes too
  // long; leave it, as what is found from now on does not count.
  bool spend(std::size_t work);

  const SchemaRules& rules_;
  const bool of_texts_;
  std::size_t spent_ = 0;
  std::size_t depth_ = 0;
};

}  // namespace conclave::inline v1::internal
