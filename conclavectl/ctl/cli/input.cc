#include "ctl/cli/input.h"

#include <termios.h>
#include <unistd.h>

#include <array>
#include <csignal>
#include <memory>

#include "ctl/output/failure.h"
#include "ctl/output/text.h"

namespace ctl {
namespace {

constexpr std::size_t kPasswordInputBytesMax = 4096;

Failure input_too_large(const std::string& subject, std::size_t bytes_max) {
  return Failure(Exit::kInvalidInput, subject + " exceeds the limit of " + std::to_string(bytes_max) + " bytes");
}

// The number of digits that follow a backslash and `kind`, in JSON and in the quoted strings of txn.
std::size_t escape_digits(int kind) {
  if (kind >= '0' && kind <= '7') return 2;
  return kind == 'x' ? 2 : kind == 'u' ? 4 : 0;
}

// Turns echo off for its lifetime, and restores it if a signal ends the program.
class HiddenEcho {
 public:
  explicit HiddenEcho(int descriptor) {
    terminal = descriptor;
    if (tcgetattr(terminal, &original) != 0) throw io_failure("cannot read the terminal's settings");
    struct sigaction action {};
    action.sa_handler = restore_and_raise;
    action.sa_flags = SA_RESETHAND;
    for (std::size_t i = 0; i < kSignals.size(); ++i) sigaction(kSignals[i], &action, &previous_[i]);
    termios hidden = original;
    hidden.c_lflag = (hidden.c_lflag & ~tcflag_t{ECHO}) | ECHONL;
    if (tcsetattr(terminal, TCSANOW, &hidden) != 0) throw io_failure("cannot turn off the terminal's echo");
  }
  ~HiddenEcho() {
    tcsetattr(terminal, TCSANOW, &original);
    for (std::size_t i = 0; i < kSignals.size(); ++i) sigaction(kSignals[i], &previous_[i], nullptr);
  }
  HiddenEcho(const HiddenEcho&) = delete;
  HiddenEcho& operator=(const HiddenEcho&) = delete;

 private:
  static void restore_and_raise(int signal) {
    tcsetattr(terminal, TCSANOW, &original);
    std::raise(signal);
  }

  static constexpr std::array kSignals = {SIGINT, SIGTERM, SIGQUIT, SIGHUP};
  static inline int terminal = -1;
  static inline termios original{};
  std::array<struct sigaction, kSignals.size()> previous_{};
};

struct CloseStream {
  void operator()(std::FILE* file) const { std::fclose(file); }
};

std::string read_to_end(std::FILE* file, const std::string& name, std::size_t bytes_max) {
  std::string text;
  std::array<char, 65536> buffer{};
  while (std::feof(file) == 0) {
    text.append(buffer.data(), std::fread(buffer.data(), 1, buffer.size(), file));
    if (std::ferror(file) != 0) throw io_failure("cannot read " + name);
    if (text.size() > bytes_max) throw input_too_large(name, bytes_max);
  }
  return text;
}

}  // namespace

std::string read_standard_input() { return read_to_end(stdin, "standard input", kWriteBytesMax); }

std::optional<std::string> LineReader::next() {
  std::string line;
  std::size_t escape_end = 0;
  bool after_backslash = false;
  int byte = 0;
  while ((byte = getc_unlocked(file_)) != EOF && byte != '\n') {
    line += static_cast<char>(byte);
    if (std::exchange(after_backslash, false)) escape_end = line.size() + escape_digits(byte);
    if (line.size() <= escape_end) continue;
    if (++bytes_ > bytes_max_) throw input_too_large(subject_, bytes_max_);
    after_backslash = byte == '\\';
  }
  if (std::ferror(file_) != 0) throw io_failure("cannot read " + subject_);
  if (byte == EOF && line.empty()) return std::nullopt;
  if (line.ends_with('\r')) line.pop_back();
  return line;
}

std::string read_password_line(std::FILE* file) {
  return LineReader(file, "the password", kPasswordInputBytesMax).next().value_or("");
}

std::string bare_password(std::string text) {
  if (text.starts_with("\xEF\xBB\xBF")) text.erase(0, 3);
  return text.erase(text.find_last_not_of("\r\n") + 1);
}

std::string read_file(const std::string& path, std::size_t bytes_max) {
  const std::unique_ptr<std::FILE, CloseStream> file(std::fopen(path.c_str(), "re"));
  if (!file) throw io_failure("cannot open " + path);
  return read_to_end(file.get(), path, bytes_max);
}

std::string read_password_file(const std::string& path) {
  return bare_password(read_file(path, kPasswordInputBytesMax));
}

bool is_typed_on_terminal() { return isatty(STDERR_FILENO) == 1 && tcgetpgrp(STDIN_FILENO) == getpid(); }

std::string prompt_password(std::string_view prompt) {
  const std::unique_ptr<std::FILE, CloseStream> terminal(std::fopen("/dev/tty", "r+e"));
  if (!terminal)
    throw Failure(Exit::kBadArguments,
                  "cannot prompt for a password without a terminal; pass it in a file (see --help)");
  const HiddenEcho hidden(fileno(terminal.get()));
  const std::string text = escape(prompt);
  if (write(fileno(terminal.get()), text.data(), text.size()) < 0) throw io_failure("cannot write to the terminal");
  std::string password = read_password_line(terminal.get());
  if (password.empty()) throw Failure(Exit::kBadArguments, "the password is empty");
  return password;
}

}  // namespace ctl
