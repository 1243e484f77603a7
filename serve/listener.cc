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

std::string Address::text() const {
  return (host.find(':') == std::string::npos ? host : "[" + host + "]") + ":" + std::to_string(port);
}

Listener open_listener(const Address& address, int type) {
  const std::string port = std::to_string(address.port);
  const std::string action = "cannot listen on " + address.host + " port " + port;
  addrinfo hints{};
  hints.ai_socktype = type;
  addrinfo* found = nullptr;
  if (const int error = ::getaddrinfo(address.host.c_str(), port.c_str(), &hints, &found); error != 0)
    throw std::runtime_error(action + ": " + ::gai_strerror(error));
  const std::unique_ptr<addrinfo, decltype(&::freeaddrinfo)> local(found, ::freeaddrinfo);
  const int descriptor = ::socket(local->ai_family, type | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
  const int reuse = type == SOCK_STREAM ? 1 : 0;  // with UDP, it would let two programs share the port
  if (descriptor < 0 || ::setsockopt(descriptor, SOL_SOCKET, SO_REUSEADDR, &reuse, sizeof reuse) != 0 ||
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
