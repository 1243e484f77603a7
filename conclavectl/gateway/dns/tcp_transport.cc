#include <netinet/in.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <sys/socket.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <chrono>
#include <list>
#include <string>
#include <vector>

#include "gateway/dns/transport.h"
#include "serve/descriptor.h"

namespace gateway::dns {
namespace {

constexpr std::size_t kMaxConnections = 512;
constexpr std::chrono::seconds kIdleTimeout{10};  // between complete queries
constexpr int kTickMilliseconds = 500;
constexpr int kSendBufferSize = 64 * 1024;
constexpr std::size_t kLengthSize = 2;

// Buffers one query or one response. Pipelined queries wait in the socket.
class Connection {
 public:
  explicit Connection(int socket) : socket_(socket) {
    const int on = 1;
    ::setsockopt(socket, IPPROTO_TCP, TCP_NODELAY, &on, sizeof on);
    ::setsockopt(socket, SOL_SOCKET, SO_SNDBUF, &kSendBufferSize, sizeof kSendBufferSize);
  }

  pollfd interest() const {
    return {waiting_ ? -1 : socket_.get(), static_cast<short>(output_.empty() ? POLLIN : POLLOUT), 0};
  }
  bool waiting() const { return waiting_; }  // for a lookup; advance() then repeats the query
  Clock::time_point deadline() const { return deadline_; }
  bool advance(Handler& handler) { return output_.empty() ? receive(handler) : send(); }  // false: close it

 private:
  std::size_t expected_size() const {
    return kLengthSize + (received_ < kLengthSize ? 0 : ldns_read_uint16(input_.data()));
  }

  bool receive(Handler& handler) {
    while (received_ < expected_size()) {
      if (expected_size() > input_.size()) return false;
      const ssize_t count = ::recv(socket_.get(), &input_[received_], expected_size() - received_, 0);
      if (count <= 0) return count < 0 && errno == EAGAIN;
      received_ += count;
    }
    const Clock::time_point now = Clock::now();
    if (!waiting_) deadline_ = now + kIdleTimeout;
    const bool may_wait = now < deadline_ - kIdleTimeout + kMaxLookupWait;
    const std::string_view response =
        handler.respond({&input_[kLengthSize], received_ - kLengthSize}, Transport::kTcp, may_wait);
    waiting_ = handler.waiting();
    if (response.empty()) return waiting_;
    received_ = 0;
    output_.assign(kLengthSize, '\0').append(response);
    ldns_write_uint16(output_.data(), response.size());
    return send();
  }

  bool send() {
    const ssize_t count = ::send(socket_.get(), output_.data(), output_.size(), MSG_NOSIGNAL);
    if (count < 0) return errno == EAGAIN;
    output_.erase(0, count);
    return true;
  }

  serve::Descriptor socket_;
  Clock::time_point deadline_ = Clock::now() + kIdleTimeout;
  std::array<char, kLengthSize + kMaxQuerySize> input_{};
  std::size_t received_ = 0;
  bool waiting_ = false;
  std::string output_;
};

// At the limit, the longest idle connection makes room, so that idle clients cannot lock others out.
bool accept_connection(int listener, std::list<Connection>& connections) {
  const int socket = ::accept4(listener, nullptr, nullptr, SOCK_NONBLOCK | SOCK_CLOEXEC);
  if (socket < 0) return errno == EAGAIN || errno == ECONNABORTED;
  if (connections.size() == kMaxConnections)
    connections.erase(std::ranges::min_element(connections, {}, &Connection::deadline));
  connections.emplace_back(socket);
  return true;
}

}  // namespace

void serve_tcp(int listener, int stop, Handler& handler) {
  std::list<Connection> connections;
  std::vector<pollfd> events;
  bool accepting = true;  // false for one round after a failure such as EMFILE, which leaves the listener readable
  while (true) {
    events = {{stop, POLLIN, 0}, {accepting ? listener : -1, POLLIN, 0}};
    for (const Connection& connection : connections) events.push_back(connection.interest());
    const int tick =
        std::ranges::any_of(connections, &Connection::waiting) ? int{kLookupPollInterval.count()} : kTickMilliseconds;
    ::poll(events.data(), events.size(), accepting && connections.empty() ? -1 : tick);
    if (events[0].revents != 0) return;
    const Clock::time_point now = Clock::now();
    auto event = events.begin() + 2;
    for (auto connection = connections.begin(); connection != connections.end(); ++event) {
      const bool idle = event->revents == 0 && !connection->waiting();
      const bool keep = (idle || connection->advance(handler)) && now < connection->deadline();
      connection = keep ? std::next(connection) : connections.erase(connection);
    }
    accepting = events[1].revents == 0 || accept_connection(listener, connections);
  }
}

}  // namespace gateway::dns
