#include "base/listen_socket.h"

#include <netdb.h>
#include <netinet/in.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <memory>

namespace {

Result<ListenSocket> listen_at(const sockaddr* address, socklen_t size, int backlog, bool reuse_port) {
  const int socket = ::socket(address->sa_family, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
  if (socket < 0) return fail(Code::kUnavailable, std::strerror(errno));
  const int on = 1;
  const int off = 0;
  (void)::setsockopt(socket, SOL_SOCKET, SO_REUSEADDR, &on, sizeof(on));
  sockaddr_storage bound{};
  socklen_t bound_size = sizeof(bound);
  if ((address->sa_family == AF_INET6 && ::setsockopt(socket, IPPROTO_IPV6, IPV6_V6ONLY, &off, sizeof(off)) != 0) ||
      (reuse_port && ::setsockopt(socket, SOL_SOCKET, SO_REUSEPORT, &on, sizeof(on)) != 0) ||
      ::bind(socket, address, size) != 0 || ::listen(socket, backlog) != 0 ||
      ::getsockname(socket, reinterpret_cast<sockaddr*>(&bound), &bound_size) != 0) {
    const int error = errno;
    ::close(socket);
    return fail(Code::kUnavailable, std::strerror(error));
  }
  return ListenSocket{socket, address_text(bound)};
}

bool has_ipv6_url(const std::vector<std::string>& urls, const std::string& port) {
  return port != "0" && std::any_of(urls.begin(), urls.end(), [&port](const std::string& url) {
           return url.ends_with("]:" + port) || url.ends_with("]:" + port + "/");
         });
}

bool is_stale_socket(const sockaddr_un& address) {
  struct stat status {};
  if (::lstat(address.sun_path, &status) != 0 || !S_ISSOCK(status.st_mode)) return false;
  const int probe = ::socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
  if (probe < 0) return false;
  const bool refused =
      ::connect(probe, reinterpret_cast<const sockaddr*>(&address), sizeof(address)) != 0 && errno == ECONNREFUSED;
  ::close(probe);
  return refused;
}

}  // namespace

Result<ListenSocket> listen_unix(const std::string& path, int backlog) {
  sockaddr_un address{};
  address.sun_family = AF_UNIX;
  if (path.empty() || path.size() >= sizeof(address.sun_path)) {
    return fail(Code::kInvalidArgument,
                "the path must have 1 to " + std::to_string(sizeof(address.sun_path) - 1) + " bytes");
  }
  path.copy(address.sun_path, path.size());
  if (is_stale_socket(address)) ::unlink(path.c_str());
  TRY_ASSIGN(ListenSocket opened,
             listen_at(reinterpret_cast<const sockaddr*>(&address), sizeof(address), backlog, false));
  opened.address = path;
  return opened;
}

Result<ListenSocket> listen_tcp(const std::string& host, const std::string& port, int backlog,
                                const std::vector<std::string>& all_urls, bool reuse_port) {
  addrinfo hints{};
  hints.ai_flags = AI_PASSIVE | AI_NUMERICSERV;
  hints.ai_socktype = SOCK_STREAM;
  addrinfo* found = nullptr;
  if (const int error = ::getaddrinfo(host.empty() ? nullptr : host.c_str(), port.c_str(), &hints, &found);
      error != 0) {
    return fail(Code::kInvalidArgument, ::gai_strerror(error));
  }
  const std::unique_ptr<addrinfo, void (*)(addrinfo*)> owner(found, ::freeaddrinfo);
  const addrinfo* ipv4 = found;
  while (ipv4 != nullptr && ipv4->ai_family != AF_INET) ipv4 = ipv4->ai_next;
  if (ipv4 == nullptr) return listen_at(found->ai_addr, found->ai_addrlen, backlog, reuse_port);

  const auto* address = reinterpret_cast<const sockaddr_in*>(ipv4->ai_addr);
  if (address->sin_addr.s_addr == INADDR_ANY && !has_ipv6_url(all_urls, port)) {
    sockaddr_in6 any{};
    any.sin6_family = AF_INET6;
    any.sin6_port = address->sin_port;
    if (auto both = listen_at(reinterpret_cast<const sockaddr*>(&any), sizeof(any), backlog, reuse_port)) {
      return ListenSocket{both->socket, "0.0.0.0" + both->address.substr(both->address.rfind(':'))};
    }
  }
  return listen_at(ipv4->ai_addr, ipv4->ai_addrlen, backlog, reuse_port);
}

std::string address_text(const sockaddr_storage& address) {
  char host[NI_MAXHOST];
  char port[NI_MAXSERV];
  const socklen_t size = address.ss_family == AF_INET6 ? sizeof(sockaddr_in6) : sizeof(sockaddr_in);
  if (::getnameinfo(reinterpret_cast<const sockaddr*>(&address), size, host, sizeof(host), port, sizeof(port),
                    NI_NUMERICHOST | NI_NUMERICSERV) != 0) {
    return "unknown";
  }
  const std::string text = host;
  return (address.ss_family == AF_INET6 ? "[" + text + "]" : text) + ":" + port;
}
