#include "ctl/sync/file_names.h"

#include <algorithm>
#include <climits>
#include <cstddef>

#include "ctl/output/failure.h"
#include "ctl/output/text.h"

namespace ctl {
namespace {

constexpr std::size_t kSyncPathMax = 1024;
constexpr std::ptrdiff_t kSyncDepthMax = 32;
constexpr std::size_t kShownKeyMax = 100;

Failure unusable_key(const std::string& name, const std::string& problem) {
  const std::string shown = escape(name.substr(0, kShownKeyMax)) + (name.size() > kShownKeyMax ? "..." : "");
  return Failure(Exit::kInvalidInput, "key \"" + shown + "\" cannot be a file: " + problem);
}

void check_file_name(const std::string& name) {
  if (name.size() > kSyncPathMax) throw unusable_key(name, "it has more than 1024 bytes");
  if (std::ranges::count(name, '/') >= kSyncDepthMax) throw unusable_key(name, "it has more than 32 path components");
  if (name.starts_with('/')) throw unusable_key(name, "it is an absolute path");
  if (std::ranges::any_of(name, [](unsigned char c) { return c < 0x20 || c == 0x7f; }))
    throw unusable_key(name, "it contains a control character");
  for (std::size_t begin = 0; begin <= name.size();) {
    const std::size_t end = std::min(name.find('/', begin), name.size());
    const std::string part = name.substr(begin, end - begin);
    if (part.empty()) throw unusable_key(name, "it has an empty path component");
    if (part == "." || part == "..") throw unusable_key(name, "it has the path component \"" + part + "\"");
    if (part.size() > NAME_MAX) throw unusable_key(name, "a path component has more than 255 bytes");
    // Letter case is ignored, as some file systems do.
    if (lower_case(part) == kSyncStateDirectory) throw unusable_key(name, "\"" + part + "\" is reserved");
    begin = end + 1;
  }
}

}  // namespace

SyncFiles files_of_keys(const conclave::ConfigSet& set) {
  SyncFiles files(set.values().begin(), set.values().end());
  for (const auto& file : files) {
    check_file_name(file.first);
    const std::string directory = file.first + "/";
    const auto inside = files.lower_bound(directory);
    if (inside != files.end() && inside->first.starts_with(directory))
      throw unusable_key(file.first, "key \"" + escape(inside->first) + "\" needs a directory of that name");
  }
  return files;
}

}  // namespace ctl
