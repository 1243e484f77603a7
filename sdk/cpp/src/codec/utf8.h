// UTF-8 primitives behind conclave/text.h.
#pragma once

#include <cstddef>
#include <string_view>

namespace conclave::inline v1::internal {

constexpr bool is_utf8_continuation(char c) { return (static_cast<unsigned char>(c) & 0xC0U) == 0x80; }
// The length of the character at the start of `text`, or 0 if it is malformed, overlong or a surrogate.
std::size_t utf8_character_length(std::string_view text);
std::size_t utf8_prefix_length(std::string_view text);  // the offset of the first invalid byte, or the size

}  // namespace conclave::inline v1::internal
