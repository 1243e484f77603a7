// The text forms of age: the first line of a file, and the lines of key files and armor.
#pragma once

#include <string>
#include <string_view>
#include <vector>

namespace conclave::inline v1::internal::age {

constexpr std::string_view kVersionLine = "age-encryption.org/v1\n";

// Splits UTF-8, or UTF-16 with a byte order mark, into lines without comments (#) and surrounding spaces.
std::vector<std::string> bare_lines(std::string_view bytes);

}  // namespace conclave::inline v1::internal::age
