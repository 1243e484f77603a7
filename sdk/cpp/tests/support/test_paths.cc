#include "support/test_paths.h"

namespace conclave::testing {

std::string source_path(const std::string& relative) { return CONCLAVE_SOURCE_DIR "/" + relative; }
std::string build_path(const std::string& relative) { return CONCLAVE_BUILD_DIR "/" + relative; }

}  // namespace conclave::testing
