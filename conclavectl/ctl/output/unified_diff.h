// Line differences in the format of `diff -u`.
#pragma once

#include <string>
#include <string_view>

namespace ctl {

// The hunks, with three lines of context and without the file header. Empty if the texts are equal.
std::string unified_diff(std::string_view before, std::string_view after);

}  // namespace ctl
