// The log of a client without ClientOptions::log. Not thread-safe.
#pragma once

#include <chrono>
#include <cstddef>
#include <set>
#include <string>

#include "conclave/client.h"
#include "runtime/clock.h"

namespace conclave::inline v1::internal {

// Writes warnings and errors: in each interval, at most kLinesMax different ones.
class StderrLog {
 public:
  static constexpr std::chrono::seconds kInterval{10};
  static constexpr std::size_t kLinesMax = 20;

  void write(const LogLine& line);
  std::string format(const LogLine& line, TimePoint now);  // empty if the line is omitted

 private:
  TimePoint interval_end_{};
  std::set<std::string> written_;
};

}  // namespace conclave::inline v1::internal
