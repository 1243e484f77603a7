// Parses client and peer URLs: http or https with a host and a port, or a Unix socket.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "base/result.h"

struct Url {
  enum class Scheme : uint8_t { kHttp, kHttps, kUnix, kUnixs };
  Scheme scheme = Scheme::kHttp;
  std::string host;  // without the brackets of IPv6; empty for unix sockets
  uint16_t port = 0;
  std::string path;  // unix sockets only: the file
  std::string text;  // the trimmed input, as advertised to clients and peers
  friend bool operator==(const Url&, const Url&) = default;

  bool is_socket() const { return scheme == Scheme::kUnix || scheme == Scheme::kUnixs; }
  bool is_secure() const { return scheme == Scheme::kHttps || scheme == Scheme::kUnixs; }
};

Result<Url> parse_url(std::string_view text);
