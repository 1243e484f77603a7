// Converts a prefix to a key range, for commands that work through it in parts.
#pragma once

#include <string>

namespace ctl {

// The `range_end` that selects the keys starting with `prefix`. One zero byte means that there is no end.
inline std::string range_end_of_prefix(const std::string& prefix) {
  std::string end = prefix.substr(0, prefix.find_last_not_of('\xff') + 1);
  if (end.empty()) return {'\0'};
  ++end.back();
  return end;
}

}  // namespace ctl
