// Opens the listening sockets of the console and the gateway.
#pragma once

#include <cstdint>
#include <string>

namespace serve {

struct Address {
  std::string host = {};   // a name or an address, without brackets; empty: all IPv4 and IPv6 addresses
  std::uint16_t port = 0;  // zero: any free port

  std::string text() const;  // "[::1]:8500"; an empty host appears as "localhost"
};

struct Listener {
  int descriptor = -1;   // non-blocking; the caller closes it
  Address address = {};  // with the port that was chosen
  bool is_loopback = false;
};

// `type` is SOCK_STREAM or SOCK_DGRAM. Throws std::runtime_error, or std::system_error if the address is valid.
Listener open_listener(const Address& address, int type);

}  // namespace serve
