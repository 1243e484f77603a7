// Opens the listening sockets of the client, metrics and peer ports.
#pragma once

#include <sys/socket.h>

#include <string>
#include <vector>

#include "base/result.h"

struct ListenSocket {
  int socket = -1;      // non-blocking; the caller closes it
  std::string address;  // "host:port", with port 0 replaced by the assigned port
};

// A host name binds one address, IPv4 if it has one, so that "localhost" with port 0 means a single port.
//
// 0.0.0.0 also accepts IPv6, as in Go. It stays IPv4-only if IPv6 is unavailable, if the IPv6 port is taken, or if
// `all_urls` (the list that this address comes from) names an IPv6 address with the same port.
//
// SO_REUSEADDR is always set; `reuse_port` adds SO_REUSEPORT.
//
// Errors contain only the cause: kInvalidArgument (the host does not resolve) or kUnavailable.
Result<ListenSocket> listen_tcp(const std::string& host, const std::string& port, int backlog,
                                const std::vector<std::string>& all_urls, bool reuse_port);

// Replaces a socket file that a crashed process left behind. The caller removes the file. `address` is the path.
Result<ListenSocket> listen_unix(const std::string& path, int backlog);

// "127.0.0.1:80" or "[::1]:80".
std::string address_text(const sockaddr_storage& address);
