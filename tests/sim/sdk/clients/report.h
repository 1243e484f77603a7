// The result of one seed.
#pragma once

#include <cstdint>
#include <map>
#include <string>

namespace sim::sdk {

using Coverage = std::map<std::string, std::uint64_t, std::less<>>;

struct Report {
  std::string plan = {};       // what the seed chose
  std::string violation = {};  // the first one; empty if the run is clean
  std::uint64_t trace = 0;     // a hash of all steps and messages
  Coverage coverage = {};      // how often each situation occurred
};

}  // namespace sim::sdk
