// Text handling that all configuration formats share: encodings, positions, and quoting for messages.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "conclave/result.h"
#include "document/redaction.h"

namespace conclave::inline v1::internal::config {

constexpr std::string_view kByteOrderMark = "\xEF\xBB\xBF";
constexpr std::string_view kWhiteSpace = " \t\r\n\f\v";

// These do not depend on the locale.
constexpr bool is_digit(char c) { return c >= '0' && c <= '9'; }
constexpr bool is_letter(char c) { return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z'); }
constexpr bool is_alphanumeric(char c) { return is_digit(c) || is_letter(c); }
bool equals_ignoring_case(std::string_view a, std::string_view b);

// Counted from 1; 0 means unknown. Columns count characters.
struct Position {
  std::uint32_t line = 0;
  std::uint32_t column = 0;
  const Origin* origin = nullptr;  // only in a set with layers or decrypted values
};

// Converts byte offsets to positions, in linear time for ascending offsets. LF, CRLF and CR each end a line.
class PositionFinder {
 public:
  explicit PositionFinder(std::string_view text) : text_(text) {}
  Position at(std::size_t offset);

 private:
  std::string_view text_;
  std::size_t offset_ = 0;
  Position position_{1, 1};
};

tl::unexpected<Error> error_at(Position position, const ErrorText& problem);  // "line 3, column 7: problem"
std::string key_of(const Origin& origin);                                     // printable, with its layer
std::string line_prefix(std::uint32_t line);                                  // "line 3: ", or empty for line 0

// Makes a user's text safe for a message: escapes control characters and invalid UTF-8, and cuts it with "...".
std::string printable(std::string_view text, std::size_t bytes_max = 80);
std::string quote(std::string_view text);      // printable, in double quotes
ErrorText quote_value(std::string_view text);  // the same, marked as a configuration value

// Converts UTF-16 to UTF-8. An unpaired surrogate yields bytes that are not valid UTF-8.
std::string utf8_from_utf16(std::u16string_view units);

// Text in an encoding such as ISO 8859-1, which Java reads from .properties. Shells take any bytes.
bool is_eight_bit_text(std::string_view bytes);

// Like decode_document, but accepts blank text of any size.
Result<std::string> decode_text(std::string_view bytes);

// The first step of every reader. Returns UTF-8 without a byte order mark; UTF-16 with one is converted. Rejects text
// that is too large, blank, in another encoding, or contains a NUL character.
Result<std::string> decode_document(std::string_view bytes, std::size_t bytes_max);

}  // namespace conclave::inline v1::internal::config
