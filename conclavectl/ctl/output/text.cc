#include "ctl/output/text.h"

#include <absl/strings/ascii.h>
#include <absl/strings/str_join.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cmath>
#include <cstdio>
#include <cwchar>
#include <format>

#include "base/log_queue.h"
#include "base/utf8.h"
#include "ctl/output/failure.h"

namespace ctl {
namespace {

struct Character {
  std::size_t bytes = 1;
  int columns = -1;  // negative: not printable
  wchar_t code = 0;
};

Character first_character(std::string_view text) {
  wchar_t code = 0;
  std::mbstate_t state{};
  const std::size_t bytes = std::mbrtowc(&code, text.data(), text.size(), &state);
  if (bytes == 0 || bytes > text.size()) return {};
  return {.bytes = bytes, .columns = alters_display(code) ? -1 : wcwidth(code), .code = code};
}

std::string escape_byte(char byte) {
  if (byte == '\n') return "\\n";
  if (byte == '\r') return "\\r";
  if (byte == '\t') return "\\t";
  return std::format("\\x{:02x}", static_cast<unsigned char>(byte));
}

std::string lost_lines_warning(std::uint64_t lost) {
  return "Warning: log lines were lost because the output was blocked or failing: " + std::to_string(lost) + "\n";
}

}  // namespace

void print(std::string_view text) {
  if (!text.empty() && std::fwrite(text.data(), 1, text.size(), stdout) != text.size())
    throw io_failure("cannot write to standard output");
}

void print_line(std::string_view line) {
  print(line);
  print("\n");
}

void flush_output() {
  if (std::fflush(stdout) != 0) throw io_failure("cannot write to standard output");
}

void print_diagnostic(std::string_view line) {
  // Flushing keeps the order of the two streams, but blocks if they share a full pipe.
  if (!is_stderr_queued()) std::fflush(stdout);
  write_stderr(escape(line) + "\n");
}

void queue_diagnostics() { queue_stderr(lost_lines_warning); }

void print_banner(const std::string& line) {
  open_log_queue(descriptor_writer(STDOUT_FILENO), lost_lines_warning)(line + "\n");
}

void warn(std::string_view message) { print_diagnostic("Warning: " + std::string(message)); }

std::string escape(std::string_view bytes) {
  std::string text;
  while (!bytes.empty()) {
    const Character character = first_character(bytes);
    for (const char byte : bytes.substr(0, character.bytes))
      text += character.columns < 0 ? escape_byte(byte) : std::string(1, byte);
    bytes.remove_prefix(character.bytes);
  }
  return text;
}

std::string escape_json(std::string_view json) {
  std::string text;
  while (true) {
    const auto plain = std::ranges::find_if(json, [](unsigned char byte) { return byte >= 0x7F; }) - json.begin();
    text += json.substr(0, plain);
    json.remove_prefix(plain);
    if (json.empty()) return text;
    const Character character = first_character(json);
    if (character.code != 0 && alters_display(character.code)) {
      text += std::format("\\u{:04x}", static_cast<std::uint32_t>(character.code));
    } else {
      text += json.substr(0, character.bytes);
    }
    json.remove_prefix(character.bytes);
  }
}

std::size_t display_width(std::string_view escaped) {
  std::size_t width = 0;
  while (!escaped.empty()) {
    const Character character = first_character(escaped);
    width += static_cast<std::size_t>(std::max(character.columns, 0));
    escaped.remove_prefix(character.bytes);
  }
  return width;
}

std::string join(const std::vector<std::string>& items, std::string_view separator) {
  return absl::StrJoin(items, std::string(separator));
}

std::string pad_left(std::string_view text, std::size_t width, char fill) {
  return std::string(width - std::min(width, display_width(text)), fill).append(text);
}

std::string pad_right(std::string_view text, std::size_t width) {
  return std::string(text).append(width - std::min(width, display_width(text)), ' ');
}

std::string upper_case(std::string_view text) { return absl::AsciiStrToUpper(std::string(text)); }

std::string lower_case(std::string_view text) { return absl::AsciiStrToLower(std::string(text)); }

std::string hex_id(std::uint64_t id) { return std::format("{:x}", id); }

std::string human_bytes(std::uint64_t bytes) {
  constexpr std::array kUnits = {" B", " kB", " MB", " GB", " TB", " PB", " EB"};
  if (bytes < 10) return std::to_string(bytes) + kUnits[0];
  std::size_t unit = 0;
  double scale = 1;
  for (; static_cast<double>(bytes) >= scale * 1000; ++unit) scale *= 1000;
  const double rounded = std::floor(static_cast<double>(bytes) / scale * 10 + 0.5) / 10;
  return std::format("{:.{}f}{}", rounded, rounded < 10 ? 1 : 0, kUnits.at(unit));
}

std::string human_duration(std::chrono::nanoseconds duration) {
  const double seconds = std::chrono::duration<double>(duration).count();
  std::string text = std::format("{:.3f}", seconds < 1 ? seconds * 1000 : seconds);
  text.erase(text.find_last_not_of('0') + 1);
  if (text.ends_with('.')) text.pop_back();
  return text + (seconds < 1 ? "ms" : "s");
}

}  // namespace ctl
