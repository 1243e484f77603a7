#include "ctl/output/progress.h"

#include <sys/ioctl.h>
#include <unistd.h>

#include <algorithm>
#include <cstdio>
#include <cstdlib>
#include <utility>

#include "ctl/output/text.h"

namespace ctl {
namespace {

constexpr std::chrono::milliseconds kRedrawInterval{100};
constexpr std::size_t kBarColumnsMin = 10;
constexpr std::size_t kBarColumnsMax = 40;
constexpr std::size_t kFiguresColumns = 32;  // reserved, so that the bar keeps its length while the figures change

bool stderr_can_redraw() {
  const char* terminal = std::getenv("TERM");
  return isatty(STDERR_FILENO) == 1 && (terminal == nullptr || std::string_view(terminal) != "dumb");
}

std::size_t terminal_columns() {
  winsize size{};
  return ioctl(STDERR_FILENO, TIOCGWINSZ, &size) == 0 && size.ws_col > 0 ? size.ws_col : 80;
}

}  // namespace

Progress::Progress(std::string_view label, std::string unit)
    : label_(escape(label)),
      unit_(std::move(unit)),
      enabled_(stderr_can_redraw()),
      started_(std::chrono::steady_clock::now()) {}

std::string Progress::amount(std::uint64_t count) const {
  return unit_.empty() ? human_bytes(count) : std::to_string(count);
}

void Progress::update(std::uint64_t done, std::uint64_t total) {
  if (!enabled_) return;
  const auto now = std::chrono::steady_clock::now();
  if (visible_ && now - drawn_ < kRedrawInterval && (total == 0 || done < total)) return;
  drawn_ = now;
  visible_ = true;

  std::string figures = amount(done);
  if (total > 0) figures += " of " + amount(total);
  if (!unit_.empty()) figures += " " + unit_;
  figures += ", " + std::to_string(std::chrono::duration_cast<std::chrono::seconds>(now - started_).count()) + "s";
  std::string line = label_ + " ";
  if (total > 0) {
    const double share = static_cast<double>(std::min(done, total)) / static_cast<double>(total);
    figures = pad_left(std::to_string(static_cast<int>(share * 100)), 3) + "% " + figures;
    const std::size_t used = display_width(line) + std::max(figures.size(), kFiguresColumns) + 4;
    if (const std::size_t columns = terminal_columns(); columns >= used + kBarColumnsMin) {
      const std::size_t width = std::min(columns - used, kBarColumnsMax);
      const auto filled = static_cast<std::size_t>(share * static_cast<double>(width));
      line += "[" + pad_right(std::string(filled, '#'), width) + "] ";
    }
  }
  // Line wrapping is off while drawing, so that a narrow terminal does not scroll.
  std::fputs(("\r\x1b[?7l" + line + figures + "\x1b[K\x1b[?7h").c_str(), stderr);
}

void Progress::clear() {
  if (std::exchange(visible_, false)) std::fputs("\r\x1b[K", stderr);
}

}  // namespace ctl
