// Peer URLs and what they name.
#pragma once

#include <netinet/in.h>

#include <boost/asio/ip/tcp.hpp>
#include <string>
#include <string_view>

#include "base/result.h"

namespace peer {

using Tcp = boost::asio::ip::tcp;

struct Address {
  std::string host;       // without the brackets of IPv6; empty: all addresses (to listen only)
  std::string port;       // decimal
  std::string path = {};  // of a Unix socket, which has no host and port
  bool secure = false;
  friend bool operator==(const Address&, const Address&) = default;
};

// http:// or https:// with host:port (a slash may follow), or unix:// or unixs:// with a file. As in etcd,
// "unix://localhost:2380" is the file "localhost:2380" in the working directory.
Result<Address> parse_url(std::string_view url);

// An IP address as certificates hold it: 4 bytes for IPv4 (also if mapped into IPv6), 16 for IPv6, else empty.
std::string address_bytes(const sockaddr* address);

}  // namespace peer
