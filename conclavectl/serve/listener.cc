#include "serve/listener.h"

#include <netdb.h>
#include <netinet/in.h>
#include <sys/socket.h>
#include <unistd.h>

#include <cerrno>
#include <memory>
#include <stdexcept>
#include <system_error>

namespace serve {
namespace {

// "::" also serves IPv4, even if no interface has an IPv6 address. Only the kernel must support IPv6.
const char* wildcard_host() {
  const int probe = ::socket(AF_INET6, SOCK_STREAM | SOCK_CLOEXEC, 0);
  if (probe < 0) return "0.0.0.0";
  ::close(probe);
  return "::";
}

}  // namespace

std::string Address::text() const {
  if (host.empty()) return "localhost:" + std::to_string(port);
  return (host.find(':') == std::string::npos ? host : "[" + host + "]") + ":" + std::to_string(port);
}

Listener open_listener(const Address& address, int type) {
  const std::string port = std::to_string(address.port);
  const std::string host = address.host.empty() ? wildcard_host() : address.host;
  const std::string action = "cannot listen on " + host + " port " + port;
  addrinfo hints{};
  hints.ai_socktype = type;
  addrinfo* found = nullptr;
  if (const int error = ::getaddrinfo(host.c_str(), port.c_str(), &hints, &found); error != 0)
    throw std::runtime_error(action + ": " + ::gai_strerror(error));
  const std::unique_ptr<addrinfo, decltype(&::freeaddrinfo)> local(found, ::freeaddrinfo);
  const int descriptor = ::socket(local->ai_family, type | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
  const int reuse = type == SOCK_STREAM ? 1 : 0;  // with UDP, it would let two programs share the port
  const bool both_families = address.host.empty() && local->ai_family == AF_INET6;
  const int off = 0;
  if (descriptor < 0 || ::setsockopt(descriptor, SOL_SOCKET, SO_REUSEADDR, &reuse, sizeof reuse) != 0 ||
      (both_families && ::setsockopt(descriptor, IPPROTO_IPV6, IPV6_V6ONLY, &off, sizeof off) != 0) ||
      ::bind(descriptor, local->ai_addr, local->ai_addrlen) != 0 ||
      (type == SOCK_STREAM && ::listen(descriptor, SOMAXCONN) != 0) ||
      ::getsockname(descriptor, local->ai_addr, &local->ai_addrlen) != 0) {
    const int error = errno;
    if (descriptor >= 0) ::close(descriptor);
    throw std::system_error(error, std::generic_category(), action);
  }
  if (local->ai_family == AF_INET6) {
    const auto* bound = reinterpret_cast<const sockaddr_in6*>(local->ai_addr);
    return {descriptor, {address.host, ntohs(bound->sin6_port)}, IN6_IS_ADDR_LOOPBACK(&bound->sin6_addr) != 0};
  }
  const auto* bound = reinterpret_cast<const sockaddr_in*>(local->ai_addr);
  return {descriptor, {address.host, ntohs(bound->sin_port)}, ntohl(bound->sin_addr.s_addr) >> 24U == IN_LOOPBACKNET};
}

}  // namespace serve
