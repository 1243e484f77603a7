// Java's .properties format. Unlike java.util.Properties, it rejects what is probably a mistake: a line without a
// value, a name that is given twice, and a backslash that would be dropped silently (C:\data).
#include <algorithm>
#include <charconv>
#include <utility>

#include "conclave/document.h"
#include "conclave/text.h"
#include "config/reader.h"
#include "config/tree_builder.h"

namespace conclave {
inline namespace v1 {
namespace internal::config {
namespace {

class PropertiesParser {
 public:
  PropertiesParser(std::string_view text, const DocumentLimits& limits)
      : rest_(text), size_(text.size()), positions_(text), builder_(limits) {}

  Result<Value> parse() {
    Status status = builder_.open(Value::Kind::kMapping, {});
    while (status) {
      skip(kWhiteSpace);
      if (rest_.empty()) break;
      if (next_is("#!")) {
        rest_.remove_prefix(std::min(rest_.find_first_of("\r\n"), rest_.size()));
      } else {
        status = entry();
      }
    }
    if (status) status = builder_.close();
    if (!status) return fail(std::move(status.error()));
    return builder_.take();
  }

 private:
  static constexpr std::string_view kBlanks = " \t\f";

  Position position() { return positions_.at(size_ - rest_.size()); }
  bool next_is(std::string_view characters) const {
    return !rest_.empty() && characters.find(rest_.front()) != characters.npos;
  }
  void skip(std::string_view characters) {
    while (next_is(characters)) rest_.remove_prefix(1);
  }

  // A backslash at the end of a line joins the next line, without its indentation.
  bool skip_continuation() {
    if (rest_ != "\\" && !rest_.starts_with("\\\n") && !rest_.starts_with("\\\r")) return false;
    rest_.remove_prefix(rest_.starts_with("\\\r\n") ? 3 : std::min<std::size_t>(2, rest_.size()));
    skip(kBlanks);
    return true;
  }
  void skip_blanks() {
    skip(kBlanks);
    while (skip_continuation()) {
    }
  }

  Status entry() {
    const Position start = position();
    auto name = token("=: \t\f\r\n");
    if (!name) return fail(std::move(name.error()));
    skip_blanks();
    if (name->empty() || rest_.empty() || next_is("\r\n")) {
      return error_at(start, "expected name=value, but found " + (name->empty() ? "no name" : "only " + quote(*name)));
    }
    if (next_is("=:")) rest_.remove_prefix(1);
    skip_blanks();
    auto value = token("\r\n");
    if (!value) return fail(std::move(value.error()));
    builder_.key(std::move(*name), start);
    return builder_.scalar(Value::Kind::kUntyped, std::move(*value), start);
  }

  Result<std::string> token(std::string_view terminators) {
    std::string out;
    while (!rest_.empty() && !next_is(terminators)) {
      if (skip_continuation()) continue;
      if (next_is("\\")) {
        if (auto added = escape(out); !added) return fail(std::move(added.error()));
      } else {
        out += rest_.front();
        rest_.remove_prefix(1);
      }
    }
    return out;
  }

  Status escape(std::string& out) {
    constexpr std::string_view kLetters = "tnrf";
    constexpr std::string_view kMeanings = "\t\n\r\f";
    if (rest_[1] == 'u') return unicode_escapes(out);
    const std::size_t known = kLetters.find(rest_[1]);
    if (known == kLetters.npos && is_alphanumeric(rest_[1])) {
      return error_at(position(), "unknown escape " + quote(rest_.substr(0, 2)) + R"(; write a backslash as \\)");
    }
    out += known == kLetters.npos ? rest_[1] : kMeanings[known];
    rest_.remove_prefix(2);
    return {};
  }

  // Reads consecutive \uXXXX escapes together, because two of them may form one character.
  Status unicode_escapes(std::string& out) {
    constexpr std::size_t kLength = 6;
    const Position start = position();
    std::u16string units;
    while (rest_.starts_with("\\u")) {
      std::uint16_t unit = 0;
      if (rest_.size() < kLength ||
          std::from_chars(rest_.data() + 2, rest_.data() + kLength, unit, 16).ptr != rest_.data() + kLength) {
        return error_at(position(), R"(\u needs four hexadecimal digits; write a backslash as \\)");
      }
      units += static_cast<char16_t>(unit);
      rest_.remove_prefix(kLength);
      skip_continuation();
    }
    const std::string text = utf8_from_utf16(units);
    if (!is_utf8(text)) return error_at(start, R"(a \u escape is half of a surrogate pair)");
    out += text;
    return {};
  }

  std::string_view rest_;
  const std::size_t size_;
  PositionFinder positions_;
  TreeBuilder builder_;
};

Result<Value> parse_properties(std::string_view text, const DocumentLimits& limits) {
  return PropertiesParser(text, limits).parse();
}

}  // namespace
}  // namespace internal::config

Result<ConfigSet> read_properties(std::string_view text, Revision revision, const DocumentLimits& limits) {
  return read_set(internal::config::parse_properties, internal::config::Layout::kFlat, text, revision, limits);
}

}  // namespace v1
}  // namespace conclave
