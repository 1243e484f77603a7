// Reads standard input, files and passwords. Errors throw Failure.
#pragma once

#include <cstddef>
#include <cstdio>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

namespace ctl {

inline constexpr std::size_t kWriteBytesMax = std::size_t{16} << 20U;  // no server setting allows a larger write
inline constexpr std::size_t kRequestTextBytesMax = kWriteBytesMax + (1U << 20U);  // with commands and options

std::string read_standard_input();  // all of it, unchanged, up to kWriteBytesMax
std::string read_file(const std::string& path, std::size_t bytes_max);

// Reads lines from `file`, which it does not own, up to `bytes_max` for all of them together. An escape such as \n,
// \xff or \u00e9 counts as one byte. `subject` names the input in errors.
class LineReader {
 public:
  LineReader(std::FILE* file, std::string subject, std::size_t bytes_max)
      : file_(file), subject_(std::move(subject)), bytes_max_(bytes_max) {}

  // Returns the next line without its LF or CRLF, or nothing at the end of the input.
  std::optional<std::string> next();

 private:
  std::FILE* const file_;
  const std::string subject_;
  const std::size_t bytes_max_;
  std::size_t bytes_ = 0;
};

std::string read_password_line(std::FILE* file);  // empty at the end of the input

// Removes a byte order mark and trailing line breaks, as the SDK does with a password file.
std::string bare_password(std::string text);
std::string read_password_file(const std::string& path);

// True if standard input and stderr are a terminal, and this process leads its foreground job. A command in a script
// belongs to the script's job instead, even if the script was started from a terminal.
bool is_typed_on_terminal();

// Prompts on the controlling terminal with echo turned off, so standard input stays available for data.
std::string prompt_password(std::string_view prompt);

}  // namespace ctl
