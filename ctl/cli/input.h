// Reads standard input, files and passwords. Errors throw Failure.
#pragma once

#include <cstddef>
#include <cstdio>
#include <optional>
#include <string>
#include <string_view>

namespace ctl {

// The limit for one line or value. It is well above any request size that a server accepts.
inline constexpr std::size_t kInputBytesMax = std::size_t{256} << 20U;

std::string read_standard_input();  // all of it, unchanged
std::string read_file(const std::string& path, std::size_t bytes_max);

// The next line without its LF or CRLF, or nothing at the end of the input.
std::optional<std::string> read_line(std::FILE* file = stdin);

// Removes a byte order mark and trailing line breaks, as the SDK does with a password file.
std::string bare_password(std::string text);
std::string read_password_file(const std::string& path);

// True if standard input and stderr are a terminal, and this process leads its foreground job. A command in a script
// belongs to the script's job instead, even if the script was started from a terminal.
bool is_typed_on_terminal();

// Prints the warning, and returns whether "yes" is typed on standard input within a minute.
bool confirm(const std::string& warning);

// Prompts on the controlling terminal with echo turned off, so standard input stays available for data.
std::string prompt_password(std::string_view prompt);

}  // namespace ctl
