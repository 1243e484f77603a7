// Paths in the checkout and in the build directory. Functions keep them out of the tests' object files, so that ccache
// can share those between checkouts.
#pragma once

#include <string>

namespace conclave::testing {

std::string source_path(const std::string& relative);
std::string build_path(const std::string& relative);

}  // namespace conclave::testing
