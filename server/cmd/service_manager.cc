// The protocol is one datagram (sd_notify(3)), which does not justify a dependency on libsystemd.
#include "cmd/service_manager.h"

#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include <cerrno>
#include <cstddef>
#include <cstdlib>
#include <system_error>

#include "base/log.h"

namespace {

// Returns 0 or an errno value.
int send_datagram(std::string_view path, std::string_view message) {
  sockaddr_un address{};
  address.sun_family = AF_UNIX;
  if (path.size() >= sizeof(address.sun_path)) return ENAMETOOLONG;
  path.copy(address.sun_path, path.size());
  if (path.front() == '@') address.sun_path[0] = '\0';  // the abstract namespace
  const int fd = ::socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC, 0);
  if (fd < 0) return errno;
  const timeval timeout{.tv_sec = 1, .tv_usec = 0};  // the receiver's queue may be full
  const auto length = static_cast<socklen_t>(offsetof(sockaddr_un, sun_path) + path.size());
  const bool sent = ::setsockopt(fd, SOL_SOCKET, SO_SNDTIMEO, &timeout, sizeof(timeout)) == 0 &&
                    ::sendto(fd, message.data(), message.size(), 0, reinterpret_cast<sockaddr*>(&address), length) >= 0;
  const int error = sent ? 0 : errno;
  ::close(fd);
  return error;
}

}  // namespace

void notify_service_manager(std::string_view state) {
  const char* path = std::getenv("NOTIFY_SOCKET");
  if (path == nullptr || *path == '\0') return;
  if (const int error = send_datagram(path, state); error != 0) {
    log_warn("cannot notify the service manager",
             {{"NOTIFY_SOCKET", path}, {"state", state}, {"error", std::generic_category().message(error)}});
  }
}
