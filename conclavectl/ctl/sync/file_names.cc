#include "ctl/sync/file_names.h"

#include <cstddef>

#include "conclave/config_releases.h"
#include "ctl/output/failure.h"
#include "ctl/output/text.h"

namespace ctl {
namespace {

constexpr std::size_t kShownKeyMax = 100;

Failure unusable_key(const std::string& name, const std::string& problem) {
  const std::string shown = escape(name.substr(0, kShownKeyMax)) + (name.size() > kShownKeyMax ? "..." : "");
  return Failure(Exit::kInvalidInput, "key \"" + shown + "\" cannot be a file: " + problem);
}

}  // namespace

SyncFiles files_of_keys(const conclave::ConfigSet& set) {
  SyncFiles files(set.values().begin(), set.values().end());
  for (const auto& file : files) {
    if (const auto problem = conclave::file_name_problem(file.first, set.values()))
      throw unusable_key(file.first, *problem);
  }
  return files;
}

}  // namespace ctl
