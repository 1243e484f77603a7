// Helpers for keys, values and other text. conclave.h leaves this header out, because programs often have functions
// with the same names.
#pragma once

#include <chrono>
#include <cstddef>
#include <string>
#include <string_view>

#include "conclave/result.h"

namespace conclave {
inline namespace v1 {

// The first key after all that begin with `prefix`, as a `range_end`: one zero byte ("no end") if there is none.
std::string prefix_end(std::string prefix);

// Overlong forms, surrogates and code points above U+10FFFF are invalid.
bool is_utf8(std::string_view text) noexcept;
// The first `bytes_max` bytes, or fewer if that would split a character.
std::string_view truncate_utf8(std::string_view text, std::size_t bytes_max) noexcept;

// The standard alphabet, with padding and without line breaks. Other input is kInvalidArgument.
std::string base64_encode(std::string_view bytes);
Result<std::string> base64_decode(std::string_view text);

// Reads a duration as configuration fields do: "500ms", "2s", "1m30s". A bare number is kInvalidArgument.
Result<std::chrono::nanoseconds> duration_from_text(std::string_view text);

}  // namespace v1
}  // namespace conclave
