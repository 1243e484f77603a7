// Listening sockets.
#include <unistd.h>

#include <algorithm>

#include "base/listen_socket.h"
#include "peer/address.h"
#include "peer/limits.h"
#include "peer/network.h"

namespace peer {

Result<std::unique_ptr<Listener>> Listener::bind(const std::vector<std::string>& urls, bool reuse_port) {
  std::unique_ptr<Listener> listener(new Listener);
  std::vector<std::pair<Address, std::string>> bound;  // of each socket: as given, and with the real port
  for (const std::string& url : urls) {
    TRY_ASSIGN(const Address address, parse_url(url));
    Address twin = address;
    twin.secure = !address.secure;
    const auto found = std::find_if(bound.begin(), bound.end(), [&](const auto& one) { return one.first == twin; });
    const auto index = static_cast<size_t>(found - bound.begin());
    if (found == bound.end()) {
      const auto opened = address.path.empty()
                              ? listen_tcp(address.host, address.port, kListenBacklog, urls, reuse_port)
                              : listen_unix(address.path, kListenBacklog);
      if (!opened) return fail(Code::kUnavailable, "cannot listen on " + url + ": " + opened.error().message);
      listener->sockets_.push_back({.descriptor = opened->socket, .unix_path = address.path});
      bound.emplace_back(address, opened->address);
    }
    (address.secure ? listener->sockets_[index].tls : listener->sockets_[index].plain) = true;
    const std::string scheme = address.path.empty() ? "http" : "unix";
    listener->urls_.push_back(scheme + (address.secure ? "s://" : "://") + bound[index].second);
  }
  return listener;
}

Listener::~Listener() {
  for (const Socket& socket : sockets_) {
    if (!socket.unix_path.empty()) ::unlink(socket.unix_path.c_str());
    ::close(socket.descriptor);
  }
}

}  // namespace peer
