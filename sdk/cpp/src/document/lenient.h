// Reads each format as other programs commonly do, without the restrictions that binding to fields needs.
// Publishers use this to decide whether a file is well-formed and to check it against a schema, and readers to merge
// it.
#pragma once

#include <string_view>
#include <vector>

#include "conclave/document.h"
#include "conclave/result.h"
#include "document/value.h"

namespace conclave::inline v1::internal::config {

// The first few findings that are well-formed but often a mistake. A parser that is given one reads leniently.
class Warnings {
 public:
  // `verbatim` is for a tree that is written out again. YAML then keeps its tags and the spelling of its scalars, and
  // what the tree cannot represent is an error.
  explicit Warnings(bool verbatim = false) : verbatim_(verbatim) {}

  bool verbatim() const { return verbatim_; }
  bool full() const { return items_.size() == kItemsMax; }
  void add(Position position, const ErrorText& problem) {
    if (!full()) items_.push_back(error_at(position, problem).value());
  }
  const std::vector<Error>& items() const { return items_; }

 private:
  static constexpr std::size_t kItemsMax = 3;
  bool verbatim_;
  std::vector<Error> items_;
};

// A YAML file can hold any number of documents, and "#---" separates those of a .properties file.
using Documents = std::vector<Value>;

inline Result<Documents> single_document(Result<Value> tree) {
  if (!tree) return fail(std::move(tree.error()));
  Documents documents;
  documents.push_back(std::move(*tree));
  return documents;
}

// `text` is UTF-8. Of a name that is given twice, the last value counts. Only .env and .properties yield untyped text.
Result<Documents> parse_lenient_env(std::string_view text, const DocumentLimits& limits, Warnings& warnings);
Result<Documents> parse_lenient_json(std::string_view text, const DocumentLimits& limits, Warnings& warnings);
Result<Documents> parse_lenient_properties(std::string_view text, const DocumentLimits& limits, Warnings& warnings);
// Defined by conclave::toml and conclave::yaml.
Result<Documents> parse_lenient_toml(std::string_view text, const DocumentLimits& limits, Warnings& warnings);
Result<Documents> parse_lenient_yaml(std::string_view text, const DocumentLimits& limits, Warnings& warnings);

}  // namespace conclave::inline v1::internal::config
