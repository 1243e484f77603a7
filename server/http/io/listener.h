// Listening sockets and the URLs that name them.
#pragma once

#include <sys/socket.h>

#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "base/listen_socket.h"
#include "base/result.h"
#include "http/router/handler.h"

namespace http {

// What a client may speak: the first byte tells.
enum class Speaks : uint8_t { kPlain, kTls, kBoth };

struct Bound {
  int socket = -1;
  bool tcp = true;
  Speaks speaks = Speaks::kPlain;
  std::string url;        // port 0 replaced
  std::string other_url;  // kBoth: the https or unixs one
  std::string unix_path;  // to be removed in the end; empty for TCP
};

// Binds what a URL names. For `all_urls` see listen_tcp().
Result<Bound> bind_url(const std::string& url, const std::vector<std::string>& all_urls, bool reuse_port);
// All of them or, with an error, none. http and https of one address share its socket.
Result<std::vector<Bound>> bind_urls(const std::vector<std::string>& urls, bool reuse_port);
void unbind(const Bound& bound);

// The far end of an accepted socket.
std::shared_ptr<Peer> peer_of(int socket, bool tcp);

}  // namespace http
