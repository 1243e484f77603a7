#include "http/io/listener.h"

#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>

#include "base/url.h"
#include "http/wire/limits.h"

namespace http {
namespace {

std::string_view scheme_of(std::string_view url) { return url.substr(0, std::min(url.find("://"), url.size())); }

// The https:// of an http:// URL, the unixs:// of a unix:// one.
std::string secure(const std::string& url) {
  const size_t colon = url.find("://");
  return colon == std::string::npos ? url : url.substr(0, colon) + "s" + url.substr(colon);
}

Result<Bound> bind_host(const std::string& url, const Url& at, const std::vector<std::string>& all_urls,
                        bool reuse_port) {
  const auto opened = listen_tcp(at.host, std::to_string(at.port), kListenBacklog, all_urls, reuse_port);
  if (!opened) return fail(opened.error().code, "cannot listen on " + url + ": " + opened.error().message);
  Bound bound;
  bound.socket = opened->socket;
  bound.url = url.substr(0, url.find("://") + 3) + opened->address;
  return bound;
}

Result<Bound> bind_unix(const std::string& url, const std::string& path) {
  const auto opened = listen_unix(path, kListenBacklog);
  if (!opened) return fail(opened.error().code, "cannot listen on " + url + ": " + opened.error().message);
  Bound bound;
  bound.socket = opened->socket;
  bound.tcp = false;
  bound.url = url;
  bound.unix_path = path;
  return bound;
}

}  // namespace

Result<Bound> bind_url(const std::string& url, const std::vector<std::string>& all_urls, bool reuse_port) {
  const auto at = parse_url(url);
  if (!at) return fail(Code::kInvalidArgument, "cannot listen: " + at.error().message);
  TRY_ASSIGN(Bound bound, at->is_socket() ? bind_unix(url, at->path) : bind_host(url, *at, all_urls, reuse_port));
  if (at->is_secure()) bound.speaks = Speaks::kTls;
  return bound;
}

void unbind(const Bound& bound) {
  ::close(bound.socket);
  if (!bound.unix_path.empty()) ::unlink(bound.unix_path.c_str());
}

Result<std::vector<Bound>> bind_urls(const std::vector<std::string>& urls, bool reuse_port) {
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
    auto bound = bind_url(url, urls, reuse_port);
    if (!bound) {
      for (const Bound& one : all) unbind(one);
      return fail(std::move(bound.error()));
    }
    all.push_back(std::move(*bound));
    given.push_back(url);
  }
  return all;
}

std::shared_ptr<Peer> peer_of(int socket, bool tcp) {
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
