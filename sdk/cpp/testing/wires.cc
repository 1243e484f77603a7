#include "wires.h"

#include <arpa/inet.h>
#include <fcntl.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <sys/eventfd.h>
#include <sys/socket.h>
#include <unistd.h>

#include <cerrno>
#include <future>
#include <utility>

#include "conclave/result.h"
#include "runtime/thread.h"

namespace conclave::testing {

namespace {

constexpr std::size_t kPieceBytes = 64 * 1024;
constexpr int kBacklog = 1024;
constexpr int kLastPiecesMax = 64;

void no_delay(int fd) {
  const int one = 1;
  ::setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &one, sizeof one);
}

[[noreturn]] void no_socket() {
  internal::stop_program({.code = Code::kResourceExhausted, .message = "testing::Cluster: cannot open a socket"});
}

// Several sockets of ours may share a port; nobody else's may.
int bound(std::uint16_t port) {
  const int fd = ::socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
  const int one = 1;
  ::setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &one, sizeof one);
  ::setsockopt(fd, SOL_SOCKET, SO_REUSEPORT, &one, sizeof one);
  const sockaddr_in address = loopback(port);
  if (fd < 0 || ::bind(fd, reinterpret_cast<const sockaddr*>(&address), sizeof address) != 0) no_socket();
  return fd;
}

std::uint16_t port_of(int fd) {
  sockaddr_in address{};
  socklen_t size = sizeof address;
  ::getsockname(fd, reinterpret_cast<sockaddr*>(&address), &size);
  return ntohs(address.sin_port);
}

void close_fd(int& fd) {
  if (fd >= 0) ::close(std::exchange(fd, -1));
}

}  // namespace

Wires::Wires(std::function<int(std::uint16_t, std::uint16_t)> who, Filter filter)
    : who_(std::move(who)), filter_(std::move(filter)), wake_(::eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK)) {
  if (wake_ < 0) no_socket();
  try {
    thread_ = internal::start_thread("conclave-wires", [this] { work(); });
  } catch (...) {
    ::close(wake_);
    throw;
  }
}

Wires::~Wires() {
  {
    std::scoped_lock lock(mutex_);
    stop_ = true;
  }
  ::eventfd_write(wake_, 1);
  thread_.join();
  for (Door& door : doors_) {
    close_fd(door.listening);
    close_fd(door.reserved);
    close_fd(door.backlog_filler);
  }
  for (Connection& connection : connections_) close(connection);
  ::close(wake_);
}

void Wires::run(const std::function<void()>& task) {
  std::promise<void> done;
  {
    std::scoped_lock lock(mutex_);
    tasks_.emplace_back([&] {
      task();
      done.set_value();
    });
  }
  ::eventfd_write(wake_, 1);
  done.get_future().wait();
}

void Wires::take_tasks() {
  eventfd_t count = 0;
  ::eventfd_read(wake_, &count);
  std::vector<std::function<void()>> tasks;
  {
    std::scoped_lock lock(mutex_);
    tasks.swap(tasks_);
  }
  for (const auto& task : tasks) task();
}

int Wires::add(int member, bool for_members) {
  int number = 0;
  run([&] {
    number = static_cast<int>(doors_.size());
    Door door;
    door.member = member;
    door.for_members = for_members;
    door.reserved = bound(0);
    door.port = port_of(door.reserved);
    doors_.push_back(door);
    const std::size_t members = static_cast<std::size_t>(member) + 1;
    if (holes_.size() < members) holes_.resize(members);
    if (cuts_.size() < members) cuts_.resize(members);
  });
  return number;
}

std::uint16_t Wires::port(int door) {
  std::uint16_t port = 0;
  run([&] { port = doors_.at(static_cast<std::size_t>(door)).port; });
  return port;
}

int Wires::connections(int door) {
  int count = 0;
  run([&] { count = doors_.at(static_cast<std::size_t>(door)).accepted; });
  return count;
}

int Wires::open_connections() {
  int count = 0;
  run([&] { count = static_cast<int>(connections_.size()); });
  return count;
}

// The kernel ignores a connection request while the listener's backlog is full.
void Wires::stall(int number, bool on) {
  run([&] {
    Door& door = doors_.at(static_cast<std::size_t>(number));
    close_fd(door.backlog_filler);
    if (::listen(door.listening, on ? 0 : kBacklog) != 0) no_socket();
    if (!on) return;
    door.backlog_filler = ::socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
    const sockaddr_in address = loopback(door.port);
    if (::connect(door.backlog_filler, reinterpret_cast<const sockaddr*>(&address), sizeof address) != 0) no_socket();
  });
}

void Wires::open(int number, std::uint16_t to) {
  run([&] {
    Door& door = doors_.at(static_cast<std::size_t>(number));
    door.to = to;
    if (door.listening >= 0) return;
    door.listening = bound(door.port);
    if (::listen(door.listening, kBacklog) != 0) no_socket();
  });
}

void Wires::shut(int number) {
  run([&] { close_fd(doors_.at(static_cast<std::size_t>(number)).listening); });
}

void Wires::hang_up(int member) {
  run([&] {
    for (Connection& connection : connections_) {
      if (connection.to != member || connection.dead || held(connection)) continue;
      for (int i = 0; i < kLastPiecesMax && connection.waiting[1].empty() && forward(connection, 1, POLLIN); ++i) {
      }
      close(connection);
    }
    connections_.remove_if([](const Connection& connection) { return connection.ends[0] < 0; });
  });
}

void Wires::black_hole(int member) {
  run([&] { holes_.at(static_cast<std::size_t>(member)) = true; });
}

void Wires::silence(int member) {
  run([&] {
    for (Connection& connection : connections_)
      if (connection.from == kClient && connection.to == member) connection.dead = true;
  });
}

void Wires::cut(int member) {
  run([&] { cuts_.at(static_cast<std::size_t>(member)) = true; });
}

void Wires::heal() {
  run([&] {
    holes_.assign(holes_.size(), false);
    cuts_.assign(cuts_.size(), false);
  });
}

bool Wires::held(const Connection& connection) const {
  if (connection.from == kClient) return false;
  return cuts_[static_cast<std::size_t>(connection.from)] || cuts_[static_cast<std::size_t>(connection.to)];
}

void Wires::accept(Door& door) {
  const int client = ::accept4(door.listening, nullptr, nullptr, SOCK_CLOEXEC | SOCK_NONBLOCK);
  if (client < 0) return;
  ++door.accepted;
  Connection connection;
  connection.ends[0] = client;
  connection.to = door.member;
  if (door.for_members) {
    sockaddr_in peer{};
    socklen_t size = sizeof peer;
    ::getpeername(client, reinterpret_cast<sockaddr*>(&peer), &size);
    connection.from = who_(ntohs(peer.sin_port), door.port);
  } else {
    connection.dead = holes_[static_cast<std::size_t>(door.member)];
  }
  const int server = ::socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
  const sockaddr_in address = loopback(door.to);
  connection.ends[1] = server;
  no_delay(client);
  no_delay(server);
  if (server < 0 ||
      (::connect(server, reinterpret_cast<const sockaddr*>(&address), sizeof address) != 0 && errno != EINPROGRESS)) {
    close(connection);
    return;
  }
  connections_.push_back(std::move(connection));
}

void Wires::close(Connection& connection) {
  for (int& end : connection.ends) close_fd(end);
}

// What to wait for at this end. Nothing: it must not be polled, for poll() tells of an end that was not asked for.
short Wires::wanted(const Connection& connection, int end) const {
  if (connection.dead) return end == 0 ? POLLRDHUP : 0;  // whoever dialled may give up; the server learns it then
  if (held(connection)) return 0;
  short events = 0;
  if (connection.waiting[end].empty()) events |= POLLIN;
  if (!connection.waiting[1 - end].empty()) events |= POLLOUT;
  return events;
}

// False: the connection is broken.
bool Wires::flush(Connection& connection, int end) {
  std::string& text = connection.waiting[end];
  if (text.empty()) return true;
  const ssize_t sent = ::send(connection.ends[1 - end], text.data(), text.size(), MSG_NOSIGNAL);
  if (sent < 0) return errno == EAGAIN || errno == EINTR;
  text.erase(0, static_cast<std::size_t>(sent));
  return true;
}

bool Wires::forward(Connection& connection, int end, short events) const {
  if ((events & POLLOUT) != 0 && !flush(connection, 1 - end)) return false;
  if ((events & (POLLIN | POLLHUP | POLLERR)) == 0 || !connection.waiting[end].empty()) return true;
  char buffer[kPieceBytes];
  const ssize_t got = ::recv(connection.ends[end], buffer, sizeof buffer, 0);
  if (got <= 0) return got < 0 && (errno == EAGAIN || errno == EINTR);
  connection.waiting[end].assign(buffer, static_cast<std::size_t>(got));
  if (filter_ && !filter_(connection.waiting[end], end == 0, connection.ends[1])) return false;
  return flush(connection, end);
}

void Wires::work() {
  struct Polled {
    std::list<Connection>::iterator connection;
    int end;
  };
  while (true) {
    std::vector<pollfd> fds{{wake_, POLLIN, 0}};
    std::vector<Polled> polled;
    for (const Door& door : doors_)
      fds.push_back({door.backlog_filler < 0 ? door.listening : -1, POLLIN, 0});  // -1 is passed over
    const std::size_t doors = doors_.size();
    for (auto it = connections_.begin(); it != connections_.end(); ++it) {
      for (int end = 0; end < 2; ++end) {
        const short events = wanted(*it, end);
        if (events == 0) continue;
        fds.push_back({it->ends[end], events, 0});
        polled.push_back({it, end});
      }
    }
    if (::poll(fds.data(), fds.size(), -1) < 0) continue;
    for (std::size_t i = 0; i < polled.size(); ++i) {
      const short events = fds[1 + doors + i].revents;
      Connection& connection = *polled[i].connection;
      if (events == 0 || connection.ends[0] < 0) continue;  // closed a moment ago, by its other end
      if (connection.dead || !forward(connection, polled[i].end, events)) close(connection);
    }
    connections_.remove_if([](const Connection& connection) { return connection.ends[0] < 0; });
    for (std::size_t i = 0; i < doors; ++i)
      if (fds[1 + i].revents != 0) accept(doors_[i]);
    if (fds[0].revents != 0) take_tasks();
    std::scoped_lock lock(mutex_);
    if (stop_) return;
  }
}

}  // namespace conclave::testing
