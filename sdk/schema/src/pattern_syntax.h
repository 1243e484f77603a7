// Rewrites an ECMA-262 regular expression for PCRE2, where the two differ.
#pragma once

#include <string>
#include <string_view>

namespace conclave::inline v1::internal {

// PCRE2's own "." also matches CR, U+2028 and U+2029, but only with it is a search for ".*x" linear.
enum class Dot : bool { kNative, kExact };

// Syntax errors and PCRE2's extensions, such as (?i) and [[:alpha:]], pass through.
std::string to_pcre2(std::string_view source, Dot dot);

bool has_inline_flag(std::string_view source, char flag);  // as in (?s) or (?is:...)

}  // namespace conclave::inline v1::internal
