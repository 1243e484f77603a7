#include "support/test_proxy.h"

#include <arpa/inet.h>
#include <fcntl.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <cstdlib>
#include <utility>

#include "sdk/cpp/testing/reserved_port.h"

namespace conclave::testing {

namespace {

constexpr int kPollMs = 20;

int connect_to(std::uint16_t port) {
  const int fd = ::socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
  const sockaddr_in address = loopback(port);
  if (::connect(fd, reinterpret_cast<const sockaddr*>(&address), sizeof address) == 0) return fd;
  ::close(fd);
  return -1;
}

void no_delay(int fd) {
  const int one = 1;
  ::setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &one, sizeof one);
}

}  // namespace

TestProxy::TestProxy(std::uint16_t to) : to_(to) {
  listener_ = ::socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
  sockaddr_in address = loopback(0);
  socklen_t size = sizeof address;
  if (::bind(listener_, reinterpret_cast<sockaddr*>(&address), size) != 0 || ::listen(listener_, SOMAXCONN) != 0 ||
      ::getsockname(listener_, reinterpret_cast<sockaddr*>(&address), &size) != 0)
    std::abort();
  port_ = ntohs(address.sin_port);
  thread_ = std::thread([this] { run(); });
}

TestProxy::~TestProxy() {
  stop_ = true;
  thread_.join();
  stall_connects(false);
  ::close(listener_);
  for (const Pair& pair : pairs_) {
    ::close(pair.client);
    ::close(pair.server);
  }
}

void TestProxy::kill_connections_silently() {
  std::scoped_lock lock(mutex_);
  for (Pair& pair : pairs_) pair.dead = true;
}

// The kernel ignores a connection request while the listener's backlog is full.
void TestProxy::stall_connects(bool on) {
  std::scoped_lock lock(mutex_);
  if (::listen(listener_, on ? 0 : SOMAXCONN) != 0) std::abort();
  if (const int filler = backlog_filler_.exchange(on ? connect_to(port_) : -1); filler >= 0) ::close(filler);
}

void TestProxy::stop_listening() {
  std::scoped_lock lock(mutex_);
  listening_ = false;
  if (::shutdown(listener_, SHUT_RDWR) != 0) std::abort();
}

void TestProxy::intercept(std::string text, std::function<void(const Deliver&)> then) {
  std::scoped_lock lock(mutex_);
  interceptions_.push_back({std::move(text), std::move(then)});
}

void TestProxy::swallow(std::string text) {
  std::scoped_lock lock(mutex_);
  swallowed_text_ = std::move(text);
}

void TestProxy::rewrite(std::string text, std::string replacement) {
  std::scoped_lock lock(mutex_);
  rewritten_text_ = std::move(text);
  replacement_ = std::move(replacement);
  rewrites_requests_ = true;
}

void TestProxy::rewrite_responses(std::string text, std::string replacement) {
  std::scoped_lock lock(mutex_);
  rewritten_text_ = std::move(text);
  replacement_ = std::move(replacement);
  rewrites_requests_ = false;
}

bool TestProxy::forward(int from, int to, bool request) {
  char buffer[16384];
  const ssize_t got = ::recv(from, buffer, sizeof buffer, 0);
  if (got <= 0) return false;
  std::string data(buffer, static_cast<std::size_t>(got));
  const bool rewrites = request == rewrites_requests_ && !rewritten_text_.empty();
  if (const auto at = rewrites ? data.find(rewritten_text_) : data.npos; at != data.npos) {
    data.replace(at, rewritten_text_.size(), replacement_);
    ++rewritten_;
  }
  if (!request) response_bytes_ += data.size();
  if (data.starts_with("POST /v3/watch")) ++watch_requests_;
  if (data.starts_with("POST /v3/kv/put") || (request && data.find(R"(},"request_put":)") != data.npos)) ++puts_;
  if (request && data.find(R"({"calls":[{)") != data.npos) ++batches_;
  if (request && !swallowed_text_.empty() && data.find(swallowed_text_) != data.npos) {
    ++swallowed_;
    return true;
  }
  const auto interception =
      std::ranges::find_if(interceptions_, [&](const Interception& one) { return data.find(one.text) != data.npos; });
  if (request && interception != interceptions_.end()) {
    const auto then = std::move(interception->then);
    interceptions_.erase(interception);
    const std::shared_ptr<int> server(new int(::fcntl(to, F_DUPFD_CLOEXEC, 0)), [](const int* fd) {
      ::close(*fd);
      delete fd;
    });
    then([server, rest = std::string(data)] {
      char first = 0;
      if (::send(*server, rest.data(), rest.size(), MSG_NOSIGNAL) <= 0 || ::recv(*server, &first, 1, 0) != 1)
        std::abort();
    });
    return false;
  }
  for (std::string_view rest = data; !rest.empty();) {
    const ssize_t n = ::send(to, rest.data(), rest.size(), MSG_NOSIGNAL);
    if (n <= 0) return false;
    rest.remove_prefix(static_cast<std::size_t>(n));
  }
  return true;
}

void TestProxy::run() {
  while (!stop_) {
    std::vector<pollfd> fds{{listening_ && backlog_filler_ < 0 ? listener_ : -1, POLLIN, 0}};
    std::vector<Pair> live;
    {
      std::scoped_lock lock(mutex_);
      for (const Pair& pair : pairs_) {
        if (pair.dead) continue;
        live.push_back(pair);
        fds.push_back({pair.client, POLLIN, 0});
        fds.push_back({pair.server, POLLIN, 0});
      }
    }
    if (::poll(fds.data(), fds.size(), kPollMs) <= 0) continue;
    std::scoped_lock lock(mutex_);
    for (std::size_t i = 0; i < live.size(); ++i) {
      const auto is_this = [&](const Pair& pair) { return pair.client == live[i].client; };
      if (std::ranges::find_if(pairs_, is_this)->dead) continue;  // since the look above
      bool open = true;
      if (fds[1 + 2 * i].revents != 0) open = forward(live[i].client, live[i].server, true);
      if (open && fds[2 + 2 * i].revents != 0) open = forward(live[i].server, live[i].client, false);
      if (open) continue;
      ++closed_;
      ::close(live[i].client);
      ::close(live[i].server);
      std::erase_if(pairs_, is_this);
    }
    if (fds[0].revents == 0 || !listening_ || backlog_filler_ >= 0) continue;
    const int client = ::accept4(listener_, nullptr, nullptr, SOCK_CLOEXEC);
    const int server = connect_to(to_);
    ++connections_;
    if (server < 0) {
      ::close(client);
      continue;
    }
    no_delay(client);
    no_delay(server);
    pairs_.push_back({client, server, black_hole_});
  }
}

}  // namespace conclave::testing
