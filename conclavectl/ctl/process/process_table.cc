#include "ctl/process/process_table.h"

#include <unistd.h>

#include <filesystem>
#include <fstream>
#include <map>
#include <sstream>
#include <system_error>

namespace ctl {
namespace {

bool proc_shows_this_namespace() {
  std::error_code error;
  return std::filesystem::read_symlink("/proc/self", error) == std::to_string(::getpid());
}

}  // namespace

ProcessInfo process_info(pid_t pid) {
  static const bool usable = proc_shows_this_namespace();
  if (!usable) return {};
  std::ostringstream text;
  text << std::ifstream("/proc/" + std::to_string(pid) + "/stat").rdbuf();
  const std::string stat = text.str();  // "PID (NAME) STATE PARENT ...", where NAME may hold any character
  const std::size_t name_begin = stat.find('(') + 1;
  const std::size_t name_end = stat.rfind(')');
  std::istringstream fields(stat.substr(name_end + 1));
  char state = 0;
  pid_t parent = 0;
  if (!(fields >> state >> parent)) return {};
  return {.name = stat.substr(name_begin, name_end - name_begin), .stopped = state == 'T', .parent = parent};
}

std::vector<pid_t> descendant_processes() {
  std::multimap<pid_t, pid_t> children;
  std::error_code error;
  for (std::filesystem::directory_iterator entry("/proc", error), end; entry != end; entry.increment(error)) {
    const std::string name = entry->path().filename().string();
    if (name.find_first_not_of("0123456789") != std::string::npos) continue;
    const pid_t pid = std::stoi(name);
    children.emplace(process_info(pid).parent, pid);
  }
  std::vector<pid_t> found = {::getpid()};
  for (std::size_t i = 0; i < found.size(); ++i) {
    while (const auto child = children.extract(found[i])) found.push_back(child.mapped());
  }
  found.erase(found.begin());
  return found;
}

}  // namespace ctl
