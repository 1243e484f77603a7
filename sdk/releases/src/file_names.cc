// Which names of keys can be the paths of files in one directory tree.
#include <algorithm>
#include <climits>

#include "conclave/config_releases.h"
#include "document/text.h"

namespace conclave {
inline namespace v1 {

std::optional<std::string> file_name_problem(const std::string& name, const ConfigMap& values) {
  namespace config = internal::config;
  if (name.size() > 1024) return "it has more than 1024 bytes";
  if (std::ranges::count(name, '/') >= 32) return "it has more than 32 path components";
  if (name.starts_with('/')) return "it is an absolute path";
  if (std::ranges::any_of(name, [](unsigned char c) { return c < 0x20 || c == 0x7f; }))
    return "it contains a control character";
  for (std::size_t begin = 0; begin <= name.size();) {
    const std::size_t end = std::min(name.find('/', begin), name.size());
    const std::string part = name.substr(begin, end - begin);
    if (part.empty()) return "it has an empty path component";
    if (part == "." || part == "..") return "it has the path component \"" + part + "\"";
    if (part.size() > NAME_MAX) return "a path component has more than 255 bytes";
    // Letter case is ignored, as some file systems do.
    if (config::equals_ignoring_case(part, ".conclave")) return "\"" + part + "\" is reserved";
    if (end < name.size() && values.contains(name.substr(0, end)))
      return "key " + config::quote(name.substr(0, end)) + " is a file, so it cannot be a directory";
    begin = end + 1;
  }
  const auto inside = values.lower_bound(name + "/");
  if (inside == values.end() || !inside->first.starts_with(name + "/")) return std::nullopt;
  return "key " + config::quote(inside->first) + " needs a directory of that name";
}

}  // namespace v1
}  // namespace conclave
