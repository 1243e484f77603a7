// A one-line progress bar on stderr. It draws nothing unless stderr is a terminal.
#pragma once

#include <chrono>
#include <cstdint>
#include <string>
#include <string_view>

namespace ctl {

class Progress {
 public:
  // `unit` names the counted items, such as "keys". Empty: bytes.
  explicit Progress(std::string_view label, std::string unit = {});
  ~Progress() { clear(); }
  Progress(const Progress&) = delete;
  Progress& operator=(const Progress&) = delete;

  // Redraws at most ten times a second. With a `total` of zero, it shows only the amount.
  void update(std::uint64_t done, std::uint64_t total);
  // Erases the bar. Call it before printing anything else; the next update() draws it again.
  void clear();

 private:
  std::string amount(std::uint64_t count) const;

  const std::string label_;
  const std::string unit_;
  const bool enabled_;
  const std::chrono::steady_clock::time_point started_;
  std::chrono::steady_clock::time_point drawn_;
  bool visible_ = false;
};

}  // namespace ctl
