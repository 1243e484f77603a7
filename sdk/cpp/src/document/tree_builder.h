// Builds a value tree from a parser's events and enforces the document limits while it grows.
#pragma once

#include <cstddef>
#include <memory>
#include <string>
#include <vector>

#include "conclave/document.h"
#include "conclave/result.h"
#include "document/lenient.h"
#include "document/value.h"

namespace conclave::inline v1::internal::config {

// The caller sends well-formed events, with a key before each value of a mapping, and stops at the first error.
class TreeBuilder {
 public:
  // With `lenient`, names may repeat, a collection may stand in place of a key, and a merge key may have any value.
  explicit TreeBuilder(const DocumentLimits& limits, Warnings* lenient = nullptr);

  Warnings* lenient() const { return lenient_; }
  bool verbatim() const { return lenient_ != nullptr && lenient_->verbatim(); }

  bool expects_key() const {
    return !open_.empty() && open_.back().value.is(Value::Kind::kMapping) && !open_.back().has_key;
  }
  void key(std::string name, Position position, bool unquoted = false);
  // YAML's `<<`: the next value, a mapping or a list of mappings, supplies the members that this mapping lacks.
  void merge_key(Position position);

  void tag(std::string tag) { tag_ = std::make_shared<const std::string>(std::move(tag)); }  // of the next value
  Status scalar(Value::Kind kind, std::string text, Position position, bool unquoted = false);
  Status open(Value::Kind kind, Position position);  // a list or a mapping
  Status close();

  Error with_path(Error error) const;  // for a syntax error: appends " (in pool.size)"
  Value take() { return std::move(root_); }

 private:
  struct Collection {
    Value value = {};
    std::size_t path_bytes = 0;  // of its dotted name
    bool has_key = false;
    bool merging = false;
    bool unquoted_key = false;
    std::string key = {};
    Position key_position = {};
    std::vector<Value> merged = {};  // the last one wins
  };

  std::size_t next_path_bytes() const;
  Status admit(Value& value);  // counts and numbers it
  Status add(Value value);
  Status add_merged(Value value);
  std::string path() const;  // the dotted name of the pending key, or else of the innermost open collection

  const DocumentLimits limits_;
  Warnings* const lenient_;
  const std::size_t expanded_bytes_max_;
  std::size_t values_ = 0;
  std::size_t expanded_bytes_ = 0;
  std::vector<Collection> open_;
  std::shared_ptr<const std::string> tag_;
  Value root_;
};

}  // namespace conclave::inline v1::internal::config
