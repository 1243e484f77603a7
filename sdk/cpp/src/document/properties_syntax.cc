// Java's .properties format. Unlike java.util.Properties, it rejects what is probably a mistake: a line without a
// value, a name that is given twice, and a backslash that would be dropped silently (C:\data). Read leniently,
// only a malformed \u escape is an error, as in Java.
#include <algorithm>
#include <charconv>
#include <utility>

#include "conclave/document.h"
#include "conclave/text.h"
#include "document/flat_merge.h"
#include "document/reader.h"
#include "document/tree_builder.h"

namespace conclave {
inline namespace v1 {
namespace internal::config {
namespace {

class PropertiesParser {
 public:
  PropertiesParser(std::string_view text, const DocumentLimits& limits, Warnings* lenient = nullptr,
                   FlatFile* file = nullptr)
      : rest_(text), size_(text.size()), positions_(text), builder_(limits, lenient), file_(file) {}

  bool done() const { return rest_.empty(); }

  Result<Value> parse() {
    Status status = builder_.open(Value::Kind::kMapping, {});
    while (status) {
      skip(kWhiteSpace);
      if (rest_.empty()) break;
      if (next_is("#!")) {
        const bool indented = position().column != 1;
        const std::string_view comment = rest_.substr(0, rest_.find_first_of("\r\n"));
        rest_.remove_prefix(comment.size());
        // Spring's document separator.
        if (!lenient() || indented || comment.substr(1, comment.find_last_not_of(kBlanks)) != "---") continue;
        if (file_ != nullptr) file_->separator = std::min(file_->separator, offset() - comment.size());
        break;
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

  bool lenient() const { return builder_.lenient() != nullptr; }
  std::size_t offset() const { return size_ - rest_.size(); }
  Position position() { return positions_.at(offset()); }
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
    const std::size_t begin = offset();
    auto name = token("=: \t\f\r\n");
    if (!name) return fail(std::move(name.error()));
    skip_blanks();
    if (!lenient() && (name->empty() || rest_.empty() || next_is("\r\n"))) {
      return error_at(start,
                      "expected name=value, but found " + (name->empty() ? "no name" : "only " + quote_value(*name)));
    }
    if (next_is("=:")) rest_.remove_prefix(1);
    skip_blanks();
    auto value = token("\r\n");
    if (!value) return fail(std::move(value.error()));
    if (file_ != nullptr) file_->entries.push_back({*name, begin, begin, offset()});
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
      const ErrorText problem = "unknown escape " + quote_value(rest_.substr(0, 2)) + R"(; write a backslash as \\)";
      if (!lenient()) return error_at(position(), problem);
      builder_.lenient()->add(position(), problem);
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
    if (!is_utf8(text) && !lenient()) return error_at(start, R"(a \u escape is half of a surrogate pair)");
    out += is_utf8(text) ? text : "\xEF\xBF\xBD";  // the replacement character
    return {};
  }

  std::string_view rest_;
  const std::size_t size_;
  PositionFinder positions_;
  TreeBuilder builder_;
  FlatFile* const file_;
};

Result<Value> parse_properties(std::string_view text, const DocumentLimits& limits) {
  return PropertiesParser(text, limits).parse();
}

}  // namespace

Result<Documents> parse_lenient_properties(std::string_view text, const DocumentLimits& limits, Warnings& warnings) {
  PropertiesParser parser(text, limits, &warnings);
  Documents documents;
  do {
    auto document = parser.parse();
    if (!document) return fail(std::move(document.error()));
    if (!document->members.empty() || (parser.done() && documents.empty())) documents.push_back(std::move(*document));
  } while (!parser.done());
  return documents;
}

Result<FlatFile> divide_properties(std::string text) {
  FlatFile file{.text = std::move(text)};
  Warnings ignored;
  for (PropertiesParser parser(file.text, kFileLimits, &ignored, &file); !parser.done();) {
    if (auto section = parser.parse(); !section) return fail(section.error());
  }
  return file;
}

const DocumentFormat& properties_format() noexcept {
  static constexpr DocumentFormat kFormat{FormatId::kProperties, Layout::kFlat, parse_properties,
                                          parse_lenient_properties};
  return kFormat;
}

}  // namespace internal::config

Result<ConfigSet> read_properties(std::string_view text, Revision revision, const DocumentLimits& limits) {
  return read_set(internal::config::properties_format(), text, revision, limits);
}

}  // namespace v1
}  // namespace conclave
