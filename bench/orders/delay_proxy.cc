// Forwards loopback connections, and delays their data in each direction. Unlike netem, it needs no privileges.
//   delay_proxy MICROSECONDS LISTEN_PORT TARGET_PORT
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <chrono>
#include <cstdint>
#include <cstdio>
#include <cstdlib>
#include <deque>
#include <string>
#include <thread>

namespace {

using Clock = std::chrono::steady_clock;
using Delay = std::chrono::microseconds;

constexpr std::size_t kPieceBytes = 64 << 10;
constexpr std::size_t kPiecesMax = 1024;

struct Piece {
  Clock::time_point due;
  std::string bytes;  // empty at the end of the stream
};

void check(bool ok, const char* call) {
  if (ok) return;
  std::perror(call);
  std::_Exit(1);
}

void enable(int socket, int level, int option) {
  const int on = 1;
  check(::setsockopt(socket, level, option, &on, sizeof on) == 0, "setsockopt");
}

sockaddr_in loopback(const char* port) {
  return {AF_INET, htons(static_cast<std::uint16_t>(std::stoi(port))), {htonl(INADDR_LOOPBACK)}, {}};
}

// Returns whether `from` became readable before the first piece was due.
bool wait_for_input(int from, const std::deque<Piece>& pieces) {
  if (pieces.empty()) return true;
  const std::lldiv_t left = std::lldiv(std::max(pieces.front().due - Clock::now(), {}).count(), std::nano::den);
  const timespec timeout{left.quot, left.rem};
  const bool reads = pieces.size() < kPiecesMax && !pieces.back().bytes.empty();
  pollfd input{reads ? from : -1, POLLIN, 0};
  return ::ppoll(&input, 1, &timeout, nullptr) > 0;
}

void forward(int from, int to, Delay delay) {
  enable(to, IPPROTO_TCP, TCP_NODELAY);
  std::array<char, kPieceBytes> buffer{};
  std::deque<Piece> pieces;
  while (true) {
    if (wait_for_input(from, pieces)) {
      const ssize_t got = std::max<ssize_t>(::recv(from, buffer.data(), buffer.size(), 0), 0);
      pieces.push_back({Clock::now() + delay, {buffer.data(), buffer.data() + got}});
    }
    for (; !pieces.empty() && pieces.front().due <= Clock::now(); pieces.pop_front()) {
      const std::string& bytes = pieces.front().bytes;
      if (!bytes.empty() && ::send(to, bytes.data(), bytes.size(), MSG_NOSIGNAL) == std::ssize(bytes)) continue;
      ::shutdown(to, SHUT_WR);
      return;
    }
  }
}

void relay(int client, sockaddr_in target, Delay delay) {
  const int server = ::socket(AF_INET, SOCK_STREAM, 0);
  check(server >= 0, "socket");
  if (::connect(server, reinterpret_cast<const sockaddr*>(&target), sizeof target) == 0) {
    const std::jthread responses(forward, server, client, delay);
    forward(client, server, delay);
  }
  ::close(server);
  ::close(client);
}

void serve(int listener, sockaddr_in target, Delay delay) {
  while (true) {
    const int client = ::accept(listener, nullptr, nullptr);
    check(client >= 0, "accept");
    std::thread(relay, client, target, delay).detach();
  }
}

}  // namespace

int main(int argc, char** argv) {
  if (argc != 4) {
    std::fputs("usage: delay_proxy MICROSECONDS LISTEN_PORT TARGET_PORT\n", stderr);
    return 2;
  }
  ::prctl(PR_SET_TIMERSLACK, 1);  // the default would add 50 µs
  const sockaddr_in address = loopback(argv[2]);
  const int listener = ::socket(AF_INET, SOCK_STREAM, 0);
  enable(listener, SOL_SOCKET, SO_REUSEADDR);
  check(::bind(listener, reinterpret_cast<const sockaddr*>(&address), sizeof address) == 0, "bind");
  check(::listen(listener, SOMAXCONN) == 0, "listen");
  std::puts("ready");
  std::fflush(stdout);
  serve(listener, loopback(argv[3]), Delay(std::stol(argv[1])));
}
