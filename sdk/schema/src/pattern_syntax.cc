#include "pattern_syntax.h"

#include <algorithm>
#include <charconv>
#include <cstdint>
#include <optional>
#include <utility>

#include "document/text.h"

namespace conclave::inline v1::internal {
namespace {

constexpr std::string_view kSpaceRanges = R"(\t-\r\x20\xa0\u1680\u2000-\u200a\u2028\u2029\u202f\u205f\u3000\ufeff)";
constexpr std::string_view kNonSpaceRanges =
    R"(\x00-\x08\x0e-\x1f\x21-\x9f\xa1-\u167f\u1681-\u1fff\u200b-\u2027\u202a-\u202e\u2030-\u205e\u2060-\u2fff)"
    R"(\u3001-\ufefe\uff00-\u{10ffff})";
constexpr std::string_view kLowerCase = "abcdefghijklmnopqrstuvwxyz";

// PCRE2 knows only the short names of the general categories.
// clang-format off
constexpr std::pair<std::string_view, std::string_view> kCategories[] = {
    {"Letter", "L"}, {"Cased_Letter", "L&"}, {"Uppercase_Letter", "Lu"}, {"Lowercase_Letter", "Ll"},
    {"Titlecase_Letter", "Lt"}, {"Modifier_Letter", "Lm"}, {"Other_Letter", "Lo"},
    {"Mark", "M"}, {"Combining_Mark", "M"}, {"Nonspacing_Mark", "Mn"}, {"Spacing_Mark", "Mc"}, {"Enclosing_Mark", "Me"},
    {"Number", "N"}, {"Decimal_Number", "Nd"}, {"digit", "Nd"}, {"Letter_Number", "Nl"}, {"Other_Number", "No"},
    {"Punctuation", "P"}, {"punct", "P"}, {"Connector_Punctuation", "Pc"}, {"Dash_Punctuation", "Pd"},
    {"Open_Punctuation", "Ps"}, {"Close_Punctuation", "Pe"}, {"Initial_Punctuation", "Pi"},
    {"Final_Punctuation", "Pf"}, {"Other_Punctuation", "Po"},
    {"Symbol", "S"}, {"Math_Symbol", "Sm"}, {"Currency_Symbol", "Sc"}, {"Modifier_Symbol", "Sk"}, {"Other_Symbol", "So"},
    {"Separator", "Z"}, {"Space_Separator", "Zs"}, {"Line_Separator", "Zl"}, {"Paragraph_Separator", "Zp"},
    {"Other", "C"}, {"Control", "Cc"}, {"cntrl", "Cc"}, {"Format", "Cf"}, {"Surrogate", "Cs"}, {"Private_Use", "Co"},
    {"Unassigned", "Cn"}, {"Assigned", "^Cn"}};
// clang-format on

std::string property_name(std::string_view name) {
  if (name.starts_with("gc=") || name.starts_with("General_Category=")) name.remove_prefix(name.find('=') + 1);
  for (const auto& [long_name, short_name] : kCategories) {
    if (name == long_name) return std::string(short_name);
  }
  return std::string(name);
}

std::optional<std::uint32_t> parse_digits(std::string_view digits, int base) {
  std::uint32_t number = 0;
  const auto [end, error] = std::from_chars(digits.data(), digits.data() + digits.size(), number, base);
  if (error != std::errc{} || end != digits.data() + digits.size()) return std::nullopt;
  return number;
}

bool starts_with_set_escape(std::string_view text) {
  return text.size() > 1 && text[0] == '\\' && std::string_view("dDsSwWpP").find(text[1]) != text.npos;
}

class PatternTranslator {
 public:
  PatternTranslator(std::string_view source, Dot dot)
      : rest_(source),
        exact_dot_(dot == Dot::kExact && !has_inline_flag(source, 's')),
        caseless_(has_inline_flag(source, 'i')) {}

  std::string run() {
    std::string out;
    while (!rest_.empty()) {
      const std::string next = token();
      out += next == ")" ? next : with_large_repeat(next);
    }
    return out;
  }

 private:
  std::string take(std::size_t bytes) {
    std::string taken(rest_.substr(0, bytes));
    rest_.remove_prefix(taken.size());
    return taken;
  }

  std::string take_through(std::string_view end) { return take(std::min(rest_.find(end), rest_.size()) + end.size()); }

  bool skip(std::string_view text) { return rest_.starts_with(text) && !take(text.size()).empty(); }

  std::string character() {
    std::size_t bytes = 1;
    while (bytes < rest_.size() && (static_cast<unsigned char>(rest_[bytes]) & 0xC0U) == 0x80) ++bytes;
    return take(bytes);
  }

  std::string token() {
    if (rest_.starts_with("(?#")) return take_through(")");
    if (skip("[]")) return R"([^\s\S])";  // PCRE2 10.42 ignores a quantifier after []
    if (skip("[")) return character_class();
    if (exact_dot_ && skip(".")) return R"([^\n\r\u2028\u2029])";
    if (rest_.starts_with("\\s") || rest_.starts_with("\\S")) return '[' + escape() + ']';
    return rest_.starts_with('\\') ? escape() : character();
  }

  std::string character_class() {
    std::string out = skip("^") ? "[^" : "[";
    for (bool after_set = false; !rest_.empty() && rest_.front() != ']';) {
      const bool set = starts_with_set_escape(rest_);
      const char next = rest_.front();
      // PCRE2 10.42 gets \D and \W wrong above U+00FF if the class has further escapes.
      if (skip("\\D")) {
        out += R"(\x00-\x2f\x3a-\u{10ffff})";
      } else if (!caseless_ && skip("\\W")) {
        out += R"(\x00-\x2f\x3a-\x40\x5b-\x5e\x60\x7b-\u{10ffff})";
      } else if (next == '\\') {
        out += escape();
      } else if (at_posix_class()) {
        out += take_through(":]");
      } else {
        // PCRE2 rejects the hyphen in [\w-.], and takes [.a.] for a collating element.
        const bool literal_hyphen = next == '-' && (after_set || starts_with_set_escape(rest_.substr(1)));
        if (literal_hyphen || next == '.' || next == ':' || next == '=') out += '\\';
        out += character();
      }
      after_set = set;
    }
    return out + take(1);
  }

  bool at_posix_class() const {
    if (!rest_.starts_with("[:")) return false;
    const std::size_t end = rest_.find_first_not_of(kLowerCase, 3);
    return end != rest_.npos && rest_.substr(end, 2) == ":]";
  }

  std::string escape() {
    if (skip("\\s")) return std::string(kSpaceRanges);
    if (skip("\\S")) return std::string(kNonSpaceRanges);
    if (skip("\\v")) return "\\x0b";
    if (rest_.starts_with("\\Q")) return take_through("\\E");
    if (rest_.starts_with("\\u{")) return take_through("}");
    if (rest_.starts_with("\\p{") || rest_.starts_with("\\P{")) {
      std::string out = take(3);
      out += property_name(take(rest_.find('}')));
      return out + take(1);
    }
    if (const auto unit = hex_escape("\\u", 4)) return utf16_escape(*unit);
    if (hex_escape("\\x", 2)) return take(4);
    if (rest_.starts_with("\\c")) return take(3);
    rest_.remove_prefix(1);
    return '\\' + character();
  }

  std::optional<std::uint32_t> hex_escape(std::string_view prefix, std::size_t digits) const {
    if (!rest_.starts_with(prefix) || rest_.size() < prefix.size() + digits) return std::nullopt;
    return parse_digits(rest_.substr(prefix.size(), digits), 16);
  }

  // A surrogate pair is one character.
  std::string utf16_escape(std::uint32_t high) {
    std::string first = take(6);
    const std::uint32_t low = hex_escape("\\u", 4).value_or(0);
    if ((high & 0xFC00U) != 0xD800 || (low & 0xFC00U) != 0xDC00) return first;
    rest_.remove_prefix(6);
    return config::utf8_from_utf16(std::u16string{static_cast<char16_t>(high), static_cast<char16_t>(low)});
  }

  // PCRE2 counts to 65,535. A higher maximum is counted in blocks, in such a way that each length has one match.
  std::string with_large_repeat(const std::string& atom) {
    constexpr std::uint32_t kBlock = 1024;
    if (!rest_.starts_with('{')) return atom;
    const std::size_t comma = rest_.find(',');
    const std::size_t close = rest_.find('}');
    if (close == rest_.npos || comma > close) return atom;
    const auto least = parse_digits(rest_.substr(1, comma - 1), 10);
    const auto most = parse_digits(rest_.substr(comma + 1, close - comma - 1), 10);
    if (!least || !most || *most <= UINT16_MAX || *least > *most - kBlock) return atom;
    rest_.remove_prefix(close + 1);
    skip("?");
    const auto exactly = [](std::uint32_t count) { return '{' + std::to_string(count) + '}'; };
    const auto up_to = [](std::uint32_t count) { return "{0," + std::to_string(count) + '}'; };
    const std::string block = "(?:" + atom + exactly(kBlock) + ')';
    const std::uint32_t span = *most - *least;
    return atom + exactly(*least) + "(?:" + block + exactly(span / kBlock) + atom + up_to(span % kBlock) + '|' + block +
           up_to(span / kBlock - 1) + atom + up_to(kBlock - 1) + ')';
  }

  std::string_view rest_;
  const bool exact_dot_;
  const bool caseless_;  // a range that contains U+212A would then match k
};

}  // namespace

std::string to_pcre2(std::string_view source, Dot dot) { return PatternTranslator(source, dot).run(); }

bool has_inline_flag(std::string_view source, char flag) {
  for (std::size_t at = source.find("(?"); at != source.npos; at = source.find("(?", at + 2)) {
    const bool escaped = at > 0 && source[at - 1] == '\\';
    if (!escaped && source.find(flag, at) < source.find_first_not_of(kLowerCase, at + 2)) return true;
  }
  return false;
}

}  // namespace conclave::inline v1::internal
