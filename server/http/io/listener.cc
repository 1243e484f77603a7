#include "http/io/listener.h"

#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include <algorithm>
#include <cstring>

#include "base/url.h"
#include "http/wire/limits.h"

namespace http {
namespace {

Status failed(const std::string& url, const std::string& what) {
  return fail(Code::kUnavailable, "cannot listen on " + url + ": " + what);
}
Status invalid(const std::string& url, const std::string& what) {
  return fail(Code::kInvalidArgument, "cannot listen on " + url + ": " + what);
}

std::string_view scheme_of(std::string_view url) { return url.substr(0, std::min(url.find("://"), url.size())); }

// The https:// of an http:// URL, the unixs:// of a unix:// one.
std::string secure(const std::string& url) {
  const size_t colon = url.find("://");
  return colon == std::string::npos ? url : url.substr(0, colon) + "s" + url.substr(colon);
}

Status bind_and_listen(int socket, const sockaddr* address, socklen_t size, const std::string& url) {
  if (::bind(socket, address, size) != 0 || ::listen(socket, kListenBacklog) != 0) {
    return failed(url, std::strerror(errno));
  }
  return {};
}

Result<Bound> bind_host(const std::string& url, const Url& at, const std::vector<std::string>& all_urls) {
  const auto opened = listen_tcp(at.host, std::to_string(at.port), kListenBacklog, all_urls);
  if (!opened) return fail(opened.error().code, "cannot listen on " + url + ": " + opened.error().message);
  Bound bound;
  bound.socket = opened->socket;
  bound.url = url.substr(0, url.find("://") + 3) + opened->address;
  return bound;
}

// A socket file that nobody listens on any more is in the way: a server that was killed leaves it behind.
bool abandoned(const sockaddr_un& address) {
  const int probe = ::socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0);
  if (probe < 0) return false;
  const bool refused =
      ::connect(probe, reinterpret_cast<const sockaddr*>(&address), sizeof(address)) != 0 && errno == ECONNREFUSED;
  ::close(probe);
  return refused;
}

Result<Bound> bind_unix(const std::string& url, std::string_view path) {
  sockaddr_un address{};
  address.sun_family = AF_UNIX;
  if (path.empty() || path.size() >= sizeof(address.sun_path)) {
    return fail(
        invalid(url, "the path must have 1 to " + std::to_string(sizeof(address.sun_path) - 1) + " bytes").error());
  }
  std::memcpy(address.sun_path, path.data(), path.size());
  Bound bound;
  bound.tcp = false;
  bound.url = url;
  bound.unix_path = std::string(path);
  bound.socket = ::socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
  if (bound.socket < 0) return fail(failed(url, std::strerror(errno)).error());
  if (abandoned(address)) ::unlink(bound.unix_path.c_str());
  if (Status status = bind_and_listen(bound.socket, reinterpret_cast<sockaddr*>(&address), sizeof(address), url);
      !status) {
    ::close(bound.socket);
    return fail(status.error());
  }
  return bound;
}

}  // namespace

Result<Bound> bind_url(const std::string& url, const std::vector<std::string>& all_urls) {
  const auto at = parse_url(url);
  if (!at) return fail(Code::kInvalidArgument, "cannot listen: " + at.error().message);
  TRY_ASSIGN(Bound bound, at->is_socket() ? bind_unix(url, at->path) : bind_host(url, *at, all_urls));
  if (at->is_secure()) bound.speaks = Speaks::kTls;
  return bound;
}

void unbind(const Bound& bound) {
  ::close(bound.socket);
  if (!bound.unix_path.empty()) ::unlink(bound.unix_path.c_str());
}

Result<std::vector<Bound>> bind_urls(const std::vector<std::string>& urls) {
  std::vector<Bound> all;
  std::vector<std::string> given;  // of each
  for (const std::string& url : urls) {
    const auto twin = std::find_if(given.begin(), given.end(), [&url](const std::string& other) {
      return url == secure(other) || other == secure(url);
    });
    if (twin != given.end()) {
      Bound& both = all[static_cast<size_t>(twin - given.begin())];
      both.speaks = Speaks::kBoth;
      both.other_url = std::string(scheme_of(url)) + both.url.substr(both.url.find("://"));
      continue;
    }
    auto bound = bind_url(url, urls);
    if (!bound) {
      for (const Bound& one : all) unbind(one);
      return fail(std::move(bound.error()));
    }
    all.push_back(std::move(*bound));
    given.push_back(url);
  }
  return all;
}

std::shared_ptr<const Peer> peer_of(int socket, bool tcp) {
  auto peer = std::make_shared<Peer>();
  sockaddr_storage address{};
  socklen_t size = sizeof(address);
  if (!tcp) {
    peer->address = "unix";
  } else if (::getpeername(socket, reinterpret_cast<sockaddr*>(&address), &size) == 0) {
    peer->address = address_text(address);
  }
  return peer;
}

}  // namespace http
