// The .env format, as far as shells, Docker Compose and the dotenv libraries agree on it. Read leniently, it also has
// the forms that only some of them accept.
#include <algorithm>
#include <iterator>
#include <utility>
#include <vector>

#include "conclave/document.h"
#include "document/flat_merge.h"
#include "document/reader.h"
#include "document/tree_builder.h"

namespace conclave {
inline namespace v1 {
namespace internal::config {
namespace {

bool is_shell_word(std::string_view word) {
  constexpr std::string_view kWords[] = {".", "[", "[[", "declare", "elif", "if", "readonly", "set", "source", "unset"};
  return std::ranges::count(kWords, word) != 0;
}

// The further names that a shell would assign in the unquoted rest of a line.
std::vector<std::string> assigned_in(std::string_view rest) {
  std::vector<std::string> names;
  rest = rest.substr(0, rest.find(" #"));
  std::size_t outside = 0;  // the names before the last parenthesis; $(grep A= file) assigns nothing
  for (std::size_t at = rest.find_first_of("=()"); at != rest.npos; at = rest.find_first_of("=()", at + 1)) {
    if (rest[at] == '(') outside = names.size();
    if (rest[at] == ')') names.resize(outside);
    std::size_t begin = at;
    while (begin > 0 && (is_alphanumeric(rest[begin - 1]) || rest[begin - 1] == '_')) --begin;
    if (rest[at] == '=' && begin > 0 && begin < at && (rest[begin - 1] == ' ' || rest[begin - 1] == '\t'))
      names.emplace_back(rest.substr(begin, at - begin));
  }
  return names;
}

class EnvParser {
 public:
  EnvParser(std::string_view text, const DocumentLimits& limits, Warnings* lenient = nullptr, FlatFile* file = nullptr)
      : rest_(text), size_(text.size()), positions_(text), builder_(limits, lenient), file_(file) {}

  Result<Value> parse() {
    Status status = builder_.open(Value::Kind::kMapping, {});
    while (status) {
      skip(kWhiteSpace);
      if (rest_.empty()) break;
      if (rest_.starts_with('#') || (lenient() && rest_.starts_with(';'))) {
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

  bool lenient() const { return builder_.lenient() != nullptr; }
  bool next_is(std::string_view characters) const {
    return !rest_.empty() && characters.find(rest_.front()) != characters.npos;
  }
  std::size_t offset() const { return size_ - rest_.size(); }
  Position position() { return positions_.at(offset()); }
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

  void note_continuation(std::string_view line_end) {
    if (line_end.ends_with('\\')) continued_line_ = position().line;
  }

  // Ends `entry` here. If it `continues` the previous one, the two become one.
  void record(FlatFile::Entry entry, bool continues) {
    if (continues) {
      FlatFile::Entry& first = file_->entries.back();
      if (!entry.name.empty()) first.further_names.push_back(std::move(entry.name));
    } else {
      file_->entries.push_back(std::move(entry));
    }
    FlatFile::Entry& whole = file_->entries.back();
    whole.end = offset();
    whole.literal_size = std::exchange(literal_size_, 0);
    std::ranges::move(std::exchange(further_names_, {}), std::back_inserter(whole.further_names));
  }

  Status entry() {
    const Position start = position();
    const std::size_t begin = offset();
    std::string_view name = take_name();
    const bool exported = name == "export" && !next_is("=");
    const std::size_t name_begin = exported ? offset() : begin;
    if (exported) name = take_name();
    const auto continued_line = std::exchange(continued_line_, 0);
    const bool continues = continued_line != 0 && start.line == continued_line + 1;
    const auto allowed = [](char c) { return is_alphanumeric(c) || c == '_' || c == '.' || c == '-'; };
    const bool plain_name = std::ranges::all_of(name, allowed);
    if (!name.empty() && next_is("=") && (plain_name || lenient())) {
      rest_.remove_prefix(1);
    } else if (lenient() && name.size() > 1 && name.ends_with(':')) {
      name.remove_suffix(1);
    } else {
      const bool inherited = plain_name && !name.empty() && (exported || rest_.empty() || next_is("#\r\n"));
      if (!lenient() || !(inherited || continued_line != 0 || is_shell_word(name)))
        return error_at(start, "expected NAME=value, but found " + (name.empty() ? "no name" : quote_value(name)));
      const std::string_view rest = take_until("\r\n");
      note_continuation(rest.empty() ? name : rest);
      if (file_ == nullptr) return {};
      if (!continues && file_->statement.line == 0) file_->statement = start;
      const bool branches = name == "if" || name == "fi" || name.starts_with('[');
      file_->has_conditions |= branches;
      if (branches) file_->separator = std::string::npos;
      if (name == "set" && rest.starts_with("+a")) file_->separator = begin;
      if (name == "declare" || name == "readonly") further_names_ = assigned_in(" " + std::string(rest));
      if (continues || !inherited || continued_line_ != 0) record({.begin = begin, .name_begin = begin}, continues);
      return {};
    }
    const std::size_t first = rest_.find_first_not_of(kBlanks);
    const char opening = first == rest_.npos ? ' ' : rest_[first];
    const bool backticks = lenient() && opening == '`' && rest_.find('`', first + 1) != rest_.npos;
    auto value = opening == '"' || opening == '\'' || backticks ? quoted_value() : plain_value(exported);
    if (!value) return fail(std::move(value.error()));
    const bool appends = name.size() > 1 && name.ends_with('+');
    const std::string assigned(name.substr(0, name.size() - (appends ? 1 : 0)));
    if (appends) value->insert(0, "${" + assigned + "}");  // the same, in the form that other programs know
    if (file_ != nullptr) {
      record({.name = assigned, .begin = begin, .name_begin = name_begin, .appends = appends}, continues);
      file_->separator = std::string::npos;
    }
    builder_.key(assigned, start);
    return builder_.scalar(Value::Kind::kUntyped, std::move(*value), start);
  }

  // A # starts a comment only after white space.
  Result<std::string> plain_value(bool exported) {
    const Position start = position();
    const std::string_view line = take_until("\r\n");
    std::string_view value = line.substr(0, std::min(line.find(" #"), line.find("\t#")));
    literal_size_ = line.size() - value.size();
    if (!lenient() && value.find("${") != value.npos) return error_at(start, kNoExpansion);
    note_continuation(value);
    if (exported) further_names_ = assigned_in(value);
    value.remove_prefix(std::min(value.find_first_not_of(kBlanks), value.size()));
    return std::string(value.substr(0, value.find_last_not_of(kBlanks) + 1));
  }

  Result<std::string> quoted_value() {
    constexpr std::string_view kEscapes = "nrt\"\\$";
    constexpr std::string_view kMeanings = "\n\r\t\"\\$";
    skip(kBlanks);
    const Position start = position();
    const std::size_t begin = offset();
    const char delimiter = rest_.front();
    const bool literal = delimiter != '"';
    std::string out;
    for (rest_.remove_prefix(1); !rest_.starts_with(delimiter); rest_.remove_prefix(1)) {
      if (rest_.empty()) return error_at(start, "the quote is never closed");
      if (!literal && !lenient() && rest_.starts_with("${")) return error_at(position(), kNoExpansion);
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
    if (after.empty() || after.starts_with('#')) {
      // python-dotenv expands ${NAME} in single quotes too.
      literal_size_ = delimiter == '\'' && !out.contains("${") ? offset() - begin : after.size();
      return out;
    }
    // A shell joins the parts of "$HOME"/bin. On a later line, the likely cause is a missing quote.
    if (!lenient() || position().line != start.line)
      return error_at(start, "text follows the closing quote of this value");
    note_continuation(after);
    further_names_ = assigned_in(" " + std::string(after));
    return out.append(after);
  }

  std::string_view rest_;
  const std::size_t size_;
  PositionFinder positions_;
  TreeBuilder builder_;
  FlatFile* const file_;
  std::vector<std::string> further_names_;  // on the line of the last value
  std::size_t literal_size_ = 0;            // at the end of that line
  std::size_t continued_line_ = 0;          // the previous line ended in a backslash, which only some programs keep
};

Result<Value> parse_env(std::string_view text, const DocumentLimits& limits) { return EnvParser(text, limits).parse(); }

}  // namespace

Result<Documents> parse_lenient_env(std::string_view text, const DocumentLimits& limits, Warnings& warnings) {
  // The strict reading comes first, because it takes a backtick literally.
  if (auto strict = parse_env(text, limits); strict) return single_document(std::move(strict));
  return single_document(EnvParser(text, limits, &warnings).parse());
}

Result<FlatFile> divide_env(std::string text) {
  FlatFile file{.text = std::move(text)};
  if (EnvParser(file.text, kFileLimits, nullptr, &file).parse()) return file;
  file.entries.clear();
  Warnings ignored;
  if (auto tree = EnvParser(file.text, kFileLimits, &ignored, &file).parse(); !tree) return fail(tree.error());
  return file;
}

const DocumentFormat& env_format() noexcept {
  static constexpr DocumentFormat kFormat{FormatId::kEnv, Layout::kFlat, parse_env, parse_lenient_env};
  return kFormat;
}

}  // namespace internal::config

Result<ConfigSet> read_env(std::string_view text, Revision revision, const DocumentLimits& limits) {
  return read_set(internal::config::env_format(), text, revision, limits);
}

}  // namespace v1
}  // namespace conclave
