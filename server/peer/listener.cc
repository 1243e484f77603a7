// Listening sockets.
#include <unistd.h>

#include "base/listen_socket.h"
#include "peer/address.h"
#include "peer/limits.h"
#include "peer/network.h"

namespace peer {

Result<std::unique_ptr<Listener>> Listener::bind(const std::vector<std::string>& urls) {
  std::unique_ptr<Listener> listener(new Listener);
  for (const std::string& url : urls) {
    TRY_ASSIGN(const Address address, parse_url(url));
    const auto opened = listen_tcp(address.host, address.port, kListenBacklog, urls);
    if (!opened) return fail(Code::kUnavailable, "cannot listen on " + url + ": " + opened.error().message);
    listener->sockets_.push_back(opened->socket);
    listener->urls_.push_back("http://" + opened->address);
  }
  return listener;
}

Listener::~Listener() {
  for (const int socket : sockets_) ::close(socket);
}

}  // namespace peer
