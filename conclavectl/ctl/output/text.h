// Writes to stdout and stderr, and formats values as text.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

namespace ctl {

// Write bytes unchanged to the buffered stdout. They throw Failure (kIo) if that fails.
void print(std::string_view text);
void print_line(std::string_view line);
void flush_output();

// Write one line to stderr, with control characters escaped. Thread-safe.
void print_diagnostic(std::string_view line);
void warn(std::string_view message);  // "Warning: message"

// For long-running commands: from now on, diagnostics are queued or dropped while stderr is blocked.
void queue_diagnostics();
// Writes a server's start message to stdout, without waiting for a reader that is blocked. Call it once.
void print_banner(const std::string& line);

// Replaces control characters, text direction controls and invalid UTF-8 with \n, \r, \t or \xNN.
std::string escape(std::string_view bytes);
// Replaces the control characters that JSON allows in a string with \uNNNN. The result decodes to the same value.
std::string escape_json(std::string_view json);
std::size_t display_width(std::string_view escaped);  // in terminal columns

std::string join(const std::vector<std::string>& items, std::string_view separator);
std::string pad_left(std::string_view text, std::size_t width, char fill = ' ');
std::string pad_right(std::string_view text, std::size_t width);
std::string upper_case(std::string_view text);
std::string lower_case(std::string_view text);

inline std::string bool_text(bool value) { return value ? "true" : "false"; }
std::string hex_id(std::uint64_t id);                           // "8e9e05c52164694d"
std::string human_bytes(std::uint64_t bytes);                   // "20 kB", "2.1 GB", as etcdctl prints sizes
std::string human_duration(std::chrono::nanoseconds duration);  // "1.532ms", "2.5s"

}  // namespace ctl
