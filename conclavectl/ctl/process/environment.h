// Builds the argument and environment arrays of a child process.
#pragma once

#include <map>
#include <string>
#include <vector>

namespace ctl {

std::vector<char*> null_terminated(std::vector<std::string>& texts);  // points into `texts`
// This process's environment with `variables` added or replaced, as NAME=VALUE.
std::vector<std::string> environment_with(const std::map<std::string, std::string>& variables);

}  // namespace ctl
