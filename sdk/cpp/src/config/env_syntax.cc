// The .env format, as far as shells, Docker Compose and the dotenv libraries agree on it.
#include <algorithm>
#include <utility>

#include "conclave/document.h"
#include "config/reader.h"
#include "config/tree_builder.h"

namespace conclave {
inline namespace v1 {
namespace internal::config {
namespace {

class EnvParser {
 public:
  EnvParser(std::string_view text, const DocumentLimits& limits)
      : rest_(text), size_(text.size()), positions_(text), builder_(limits) {}

  Result<Value> parse() {
    Status status = builder_.open(Value::Kind::kMapping, {});
    while (status) {
      skip(kWhiteSpace);
      if (rest_.empty()) break;
      if (rest_.starts_with('#')) {
        take_until("\r\n");
      } else {
        status = entry();
      }
    }
    if (status) status = builder_.close();
    if (!status) return fail(std::move(status.error()));
    return builder_.take();
  }

 private:
  static constexpr std::string_view kBlanks = " \t";
  static constexpr std::string_view kNoExpansion =
      "${...} is not expanded; write the value itself, or put it in single quotes to keep it literally";

  Position position() { return positions_.at(size_ - rest_.size()); }
  void skip(std::string_view characters) {
    rest_.remove_prefix(std::min(rest_.find_first_not_of(characters), rest_.size()));
  }
  std::string_view take_until(std::string_view terminators) {
    const std::string_view taken = rest_.substr(0, rest_.find_first_of(terminators));
    rest_.remove_prefix(taken.size());
    return taken;
  }
  std::string_view take_name() {
    const std::string_view name = take_until("= \t\r\n");
    skip(kBlanks);
    return name;
  }

  Status entry() {
    const Position start = position();
    std::string_view name = take_name();
    if (name == "export" && !rest_.starts_with('=')) name = take_name();
    const auto allowed = [](char c) { return is_alphanumeric(c) || c == '_' || c == '.' || c == '-'; };
    if (name.empty() || !std::ranges::all_of(name, allowed) || !rest_.starts_with('=')) {
      return error_at(start, "expected NAME=value, but found " + (name.empty() ? "no name" : quote(name)));
    }
    rest_.remove_prefix(1);
    const std::size_t first = rest_.find_first_not_of(kBlanks);
    auto value = first != rest_.npos && (rest_[first] == '"' || rest_[first] == '\'') ? quoted_value() : plain_value();
    if (!value) return fail(std::move(value.error()));
    builder_.key(std::string(name), start);
    return builder_.scalar(Value::Kind::kUntyped, std::move(*value), start);
  }

  // A # starts a comment only after white space.
  Result<std::string> plain_value() {
    const Position start = position();
    std::string_view value = take_until("\r\n");
    value = value.substr(0, std::min(value.find(" #"), value.find("\t#")));
    if (value.find("${") != value.npos) return error_at(start, kNoExpansion);
    value.remove_prefix(std::min(value.find_first_not_of(kBlanks), value.size()));
    return std::string(value.substr(0, value.find_last_not_of(kBlanks) + 1));
  }

  Result<std::string> quoted_value() {
    constexpr std::string_view kEscapes = "nrt\"\\$";
    constexpr std::string_view kMeanings = "\n\r\t\"\\$";
    skip(kBlanks);
    const Position start = position();
    const char delimiter = rest_.front();
    const bool literal = delimiter == '\'';
    std::string out;
    for (rest_.remove_prefix(1); !rest_.starts_with(delimiter); rest_.remove_prefix(1)) {
      if (rest_.empty()) return error_at(start, "the quote is never closed");
      if (!literal && rest_.starts_with("${")) return error_at(position(), kNoExpansion);
      if (!literal && rest_.size() > 1 && rest_[0] == '\\' && kEscapes.find(rest_[1]) != kEscapes.npos) {
        rest_.remove_prefix(1);
        out += kMeanings[kEscapes.find(rest_[0])];
      } else if (!rest_.starts_with("\r\n")) {
        out += rest_[0] == '\r' ? '\n' : rest_[0];
      }
    }
    rest_.remove_prefix(1);
    skip(kBlanks);
    const std::string_view after = take_until("\r\n");
    if (!after.empty() && !after.starts_with('#'))
      return error_at(start, "text follows the closing quote of this value");
    return out;
  }

  std::string_view rest_;
  const std::size_t size_;
  PositionFinder positions_;
  TreeBuilder builder_;
};

Result<Value> parse_env(std::string_view text, const DocumentLimits& limits) { return EnvParser(text, limits).parse(); }

}  // namespace
}  // namespace internal::config

Result<ConfigSet> read_env(std::string_view text, Revision revision, const DocumentLimits& limits) {
  return read_set(internal::config::parse_env, internal::config::Layout::kFlat, text, revision, limits);
}

}  // namespace v1
}  // namespace conclave
