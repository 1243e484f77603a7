#include "rpc/access/audit_stream.h"

#include <fcntl.h>
#include <poll.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <climits>
#include <string>
#include <system_error>

namespace rpc {
namespace {

constexpr int kAuditStreamPollMilliseconds = 100;

int standard_descriptor(std::string_view path) {
  if (path == "/dev/stdout" || path == "/dev/fd/1" || path == "/proc/self/fd/1") return STDOUT_FILENO;
  if (path == "/dev/stderr" || path == "/dev/fd/2" || path == "/proc/self/fd/2") return STDERR_FILENO;
  return -1;
}

}  // namespace

bool AuditStream::is_named_by(std::string_view path) { return standard_descriptor(path) >= 0; }

Result<std::unique_ptr<AuditStream>> AuditStream::open(std::string_view path, Clock& clock) {
  const int descriptor = standard_descriptor(path);
  // With FD_CLOEXEC, it was not inherited: one of the server's own files has taken the number of a closed stream.
  if (::fcntl(descriptor, F_GETFD) != 0 || (::fcntl(descriptor, F_GETFL) & O_ACCMODE) == O_RDONLY)
    return fail(Code::kInvalidArgument, "--audit-log: " + std::string(path) + " is not open for writing");
  return std::unique_ptr<AuditStream>(new AuditStream(descriptor, clock));
}

AuditStream::AuditStream(int inherited, Clock& clock) : inherited_(inherited), clock_(clock) {
  if (struct stat status = {}; ::fstat(inherited, &status) == 0) mode_ = status.st_mode;
  if (S_ISFIFO(mode_) || S_ISCHR(mode_)) {
    const std::string path = "/proc/self/fd/" + std::to_string(inherited);
    nonblocking_ = ::open(path.c_str(), O_WRONLY | O_NONBLOCK | O_NOCTTY | O_CLOEXEC);
  }
}

AuditStream::~AuditStream() {
  if (nonblocking_ >= 0) ::close(nonblocking_);
}

Status AuditStream::write(std::string_view line) {
  const std::string text = (line_is_cut_ ? "\n" : "") + std::string(line) + "\n";
  for (std::string_view rest = text; !rest.empty();) {
    if (clock_.monotonic() >= deadline_.load()) return fail(Code::kUnavailable, "timed out waiting for the reader");
    // A Unix socket is reported as full early, which leaves room for the server log if both go to journald.
    pollfd output{.fd = inherited_, .events = POLLOUT, .revents = 0};
    if (::poll(&output, 1, kAuditStreamPollMilliseconds) <= 0) continue;
    const ssize_t written = write_some(rest);
    if (written < 0 && errno == EAGAIN) continue;
    if (written < 0) return fail(Code::kUnavailable, std::generic_category().message(errno));
    rest.remove_prefix(static_cast<size_t>(written));
    line_is_cut_ = !rest.empty();
  }
  return {};
}

ssize_t AuditStream::write_some(std::string_view bytes) const {
  if (S_ISSOCK(mode_)) return ::send(inherited_, bytes.data(), bytes.size(), MSG_DONTWAIT | MSG_NOSIGNAL);
  if (nonblocking_ >= 0) return ::write(nonblocking_, bytes.data(), bytes.size());
  // A pipe that poll() reports as writable takes PIPE_BUF bytes without blocking.
  return ::write(inherited_, bytes.data(), S_ISFIFO(mode_) ? std::min<size_t>(bytes.size(), PIPE_BUF) : bytes.size());
}

}  // namespace rpc
