// Reads the JSON that members send, element by element and without allocating.
#pragma once

#include <algorithm>
#include <charconv>
#include <cstddef>
#include <cstdint>
#include <cstring>
#include <string_view>

#include "codec/json.h"

namespace conclave::inline v1::internal {

// Each function consumes one element. If it returns false, the text is invalid or unusual: it has escapes, bytes above
// ASCII, comments, or numbers other than 64-bit integers. Json::parse() decides which.
class JsonCursor {
 public:
  enum class Source : std::uint8_t {
    kNetwork,
    kDump,  // from Json::dump(), so unusual strings and numbers are valid. Escapes are passed on as they are
  };

  explicit JsonCursor(std::string_view text, Source source = Source::kNetwork) : rest_(text), source_(source) {}

  // The first character of the next element, or NUL at the end.
  [[gnu::always_inline]] char peek() { return !rest_.empty() && rest_[0] > ' ' ? rest_[0] : skip_space(); }

  bool at_end() { return peek() == '\0' && rest_.empty(); }

  // Consumes `word` if it comes next.
  template <std::size_t Size>
  [[gnu::always_inline]] bool take(const char (&word)[Size]) {
    if (peek() != word[0] || rest_.size() < Size - 1 || std::memcmp(rest_.data(), word, Size - 1) != 0) return false;
    rest_.remove_prefix(Size - 1);
    return true;
  }

  // `member` is called with each name, and consumes its value.
  template <class Member>
  bool object(Member member) {
    return sequence("{", "}", [&] {
      std::string_view name;
      return string(name) && take(":") && member(name);
    });
  }

  template <class Item>
  bool array(Item item) {
    return sequence("[", "]", item);
  }

  bool string(std::string_view& to) {
    if (!take("\"")) return false;
    for (std::size_t end = 0; end < rest_.size(); ++end) {
      const char c = rest_[end];
      if (c == '"') {
        to = {rest_.data(), end};
        rest_.remove_prefix(end + 1);
        return true;
      }
      if (is_plain(c)) continue;
      if (source_ != Source::kDump) return false;
      if (c == '\\') ++end;
    }
    return false;
  }

  // Faster for long strings. Consumes the string only if `accept` returns true for the text up to the next quotation
  // mark, which it may do only if all of that text is_plain().
  template <class Accept>
  bool string_if(Accept accept) {
    const std::size_t end = peek() == '"' ? rest_.find('"', 1) : std::string_view::npos;
    if (end == std::string_view::npos || !accept(rest_.substr(1, end - 1))) return false;
    rest_.remove_prefix(end + 1);
    return true;
  }

  static bool is_plain(char c) { return static_cast<signed char>(c) >= ' ' && c != '\\'; }

  // Consumes a string of 1 to 18 digits if one comes next. Faster than string() and std::from_chars().
  bool quoted_digits(std::int64_t& to) {
    constexpr std::size_t kDigitsMax = 18;  // they cannot overflow
    if (peek() != '"') return false;
    const std::size_t last = std::min(kDigitsMax, rest_.size() - 1);
    std::int64_t number = 0;
    std::size_t end = 1;
    for (; end <= last && rest_[end] >= '0' && rest_[end] <= '9'; ++end) number = number * 10 + (rest_[end] - '0');
    if (end == 1 || end == rest_.size() || rest_[end] != '"') return false;
    rest_.remove_prefix(end + 1);
    to = number;
    return true;
  }

  // An unusual number in a dump reads as zero.
  bool number(std::int64_t& to) {
    peek();
    const std::string_view text = rest_.substr(0, rest_.find_first_not_of("0123456789+-.eE"));
    rest_.remove_prefix(text.size());
    const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), to);
    const bool leading_zero = text.starts_with("-0") || (text.size() > 1 && text[0] == '0');
    if (error == std::errc() && end == text.data() + text.size() && !leading_zero) return true;
    to = 0;
    return source_ == Source::kDump && !text.empty();
  }

  // Any element.
  bool skip() {
    const char first = peek();
    if (first == '{') return object([this](std::string_view /*name*/) { return skip(); });
    if (first == '[') return array([this] { return skip(); });
    if (std::string_view ignored; first == '"') return string(ignored);
    std::int64_t ignored = 0;
    return take("true") || take("false") || take("null") || number(ignored);
  }

  // Any element, as its text.
  bool raw(std::string_view& to) {
    to = rest_;
    const bool read = skip();
    to.remove_suffix(rest_.size());
    return read;
  }

 private:
  char skip_space() {
    rest_.remove_prefix(std::min(rest_.find_first_not_of(" \n\r\t"), rest_.size()));
    return rest_.empty() ? '\0' : rest_[0];
  }

  template <class Item>
  bool sequence(const char (&open)[2], const char (&close)[2], Item item) {
    if (depth_ == Json::kDepthMax || !take(open)) return false;
    if (take(close)) return true;
    ++depth_;
    do {
      if (!item()) return false;
    } while (take(","));
    --depth_;
    return take(close);
  }

  std::string_view rest_;
  const Source source_;
  std::size_t depth_ = 0;
};

}  // namespace conclave::inline v1::internal
