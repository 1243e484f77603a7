#include "config/processors.h"

#include <algorithm>
#include <cstdint>
#include <fstream>
#include <optional>
#include <sstream>

namespace config {
namespace {

bool lists_cpu(const std::string& comma_separated) {
  return ("," + comma_separated + ",").find(",cpu,") != std::string::npos;
}

// Lines of /proc/self/cgroup are "id:controllers:path"; v2 lists no controllers.
std::optional<std::string> own_cgroup(const std::string& root, bool v2) {
  std::ifstream file(root + "/proc/self/cgroup");
  std::string id, controllers, path;
  while (std::getline(file, id, ':') && std::getline(file, controllers, ':') && std::getline(file, path)) {
    if (v2 ? controllers.empty() : lists_cpu(controllers)) return path;
  }
  return std::nullopt;
}

// Without a quota, v1 has -1 and v2 has "max".
unsigned limit_to_cgroup(unsigned processors, const std::string& directory, bool v2) {
  int64_t quota = 0;
  int64_t period = 0;
  if (v2) {
    std::ifstream(directory + "/cpu.max") >> quota >> period;
  } else {
    std::ifstream(directory + "/cpu.cfs_quota_us") >> quota;
    std::ifstream(directory + "/cpu.cfs_period_us") >> period;
  }
  if (quota <= 0 || period <= 0) return processors;
  return static_cast<unsigned>(std::min<int64_t>(processors, (quota - 1) / period + 1));
}

// mountinfo writes spaces and backslashes as a backslash and three octal digits.
std::string unescape_mount_path(std::string path) {
  for (size_t at = path.find('\\'); at != std::string::npos && at + 3 < path.size(); at = path.find('\\', at + 1)) {
    const int code = (path[at + 1] - '0') * 64 + (path[at + 2] - '0') * 8 + (path[at + 3] - '0');
    path.replace(at, 4, 1, static_cast<char>(code));
  }
  return path;
}

}  // namespace

unsigned limit_to_cpu_quota(unsigned processors, const std::string& root) {
  std::ifstream mounts(root + "/proc/self/mountinfo");
  for (std::string line; std::getline(mounts, line);) {
    // "id parent device subtree mount-point options... - type source super-options"
    const size_t separator = line.find(" - ");
    if (separator == std::string::npos) continue;
    std::string unused, subtree, mount_point, type, super_options;
    std::istringstream(line) >> unused >> unused >> unused >> subtree >> mount_point;
    std::istringstream(line.substr(separator + 3)) >> type >> unused >> super_options;
    const bool v2 = type == "cgroup2";
    if (!v2 && (type != "cgroup" || !lists_cpu(super_options))) continue;

    // A container may have only its own subtree mounted.
    subtree = subtree == "/" ? std::string() : unescape_mount_path(subtree);
    const auto cgroup = own_cgroup(root, v2);
    if (!cgroup || !(*cgroup + "/").starts_with(subtree + "/")) continue;
    const std::string top = root + unescape_mount_path(mount_point);
    for (std::string below = cgroup->substr(subtree.size());; below.erase(below.rfind('/'))) {
      processors = limit_to_cgroup(processors, top + below, v2);
      if (below.empty()) break;
    }
  }
  return processors;
}

}  // namespace config
