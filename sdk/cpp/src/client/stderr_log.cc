#include "client/stderr_log.h"

#include <poll.h>
#include <unistd.h>

#include <cerrno>
#include <csignal>

#include "conclave/text.h"
#include "runtime/signal_mask.h"

namespace conclave::inline v1::internal {

namespace {

constexpr std::size_t kStderrTextMax = 4000;  // a pipe takes the line in one piece

// Logging runs with the application's signal mask, under which SIGPIPE may end the process.
void write_without_sigpipe(const std::string& text) {
  const SignalsBlocked blocked;
  if (::write(STDERR_FILENO, text.data(), text.size()) >= 0 || errno != EPIPE) return;
  sigset_t pending{};
  sigemptyset(&pending);
  sigaddset(&pending, SIGPIPE);
  const timespec no_wait{};
  ::sigtimedwait(&pending, nullptr, &no_wait);
}

}  // namespace

std::string StderrLog::format(const LogLine& line, TimePoint now) {
  if (line.level == LogLevel::kInfo) return {};
  if (now >= interval_end_) {
    written_.clear();
    interval_end_ = now + kInterval;
  }
  const std::string text(truncate_utf8(line.text, kStderrTextMax));
  if (written_.size() > kLinesMax || !written_.insert(text).second) return {};
  if (written_.size() > kLinesMax)
    return "conclave: warning: omitting further warnings for up to " + std::to_string(kInterval.count()) +
           " s; set ClientOptions::log to receive all of them\n";
  return (line.level == LogLevel::kError ? "conclave: error: " : "conclave: warning: ") + text + '\n';
}

// A full pipe loses the line, because blocking would stall the application's callbacks.
void StderrLog::write(const LogLine& line) {
  const std::string text = format(line, BootClock::now());
  pollfd output{.fd = STDERR_FILENO, .events = POLLOUT, .revents = 0};
  if (!text.empty() && ::poll(&output, 1, 0) == 1 && output.revents == POLLOUT) write_without_sigpipe(text);
}

}  // namespace conclave::inline v1::internal
