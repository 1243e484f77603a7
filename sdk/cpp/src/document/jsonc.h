// JSON with comments and trailing commas, as .NET, TypeScript and editors read it.
#pragma once

#include <string>
#include <string_view>

namespace conclave::inline v1::internal::config {

// Replaces comments with spaces, so that lines keep their numbers. A trailing comma breaks most programs, so it is
// replaced only if a comment or the file's name shows that this dialect is meant.
std::string plain_json(std::string_view name, std::string text);

}  // namespace conclave::inline v1::internal::config
