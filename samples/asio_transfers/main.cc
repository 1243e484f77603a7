// A TCP service that runs thousands of concurrent transfers on one thread. README.md describes its protocol.
//
//   asio_transfers PORT       listens on 127.0.0.1; endpoints from CONCLAVE_ENDPOINTS, else http://127.0.0.1:2379
#include <conclave/conclave.h>

#include <algorithm>
#include <boost/asio/co_spawn.hpp>
#include <boost/asio/io_context.hpp>
#include <boost/asio/ip/tcp.hpp>
#include <boost/asio/read_until.hpp>
#include <boost/asio/redirect_error.hpp>
#include <boost/asio/signal_set.hpp>
#include <boost/asio/steady_timer.hpp>
#include <boost/asio/use_awaitable.hpp>
#include <boost/asio/write.hpp>
#include <chrono>
#include <iostream>
#include <memory>
#include <sstream>
#include <string>

#include "transfer.h"

namespace {

namespace asio = boost::asio;
using asio::ip::tcp;
using namespace std::chrono_literals;

constexpr std::size_t kLineMax = 256;
constexpr std::size_t kUnsentMax = std::size_t{1} << 20;

// Only the loop's thread uses this, so it needs no mutex.
struct Statistics {
  int in_flight = 0;
  std::int64_t ticks = 0;
  std::chrono::duration<double, std::milli> longest_stall{0};
};

void spawn(const asio::any_io_executor& executor, asio::awaitable<void> task) {
  asio::co_spawn(executor, std::move(task), [](const std::exception_ptr& thrown) {
    if (thrown) std::rethrow_exception(thrown);
  });
}

class Connection : public std::enable_shared_from_this<Connection> {
 public:
  explicit Connection(tcp::socket socket) : socket_(std::move(socket)) {}

  tcp::socket& socket() { return socket_; }

  // Queues a response. Disconnects a peer that does not read its responses.
  void send(const std::string& line) {
    if (!socket_.is_open()) return;
    if (unsent_.size() > kUnsentMax) return socket_.close();
    unsent_ += line + '\n';
    if (sending_.empty()) flush();
  }

 private:
  void flush() {
    sending_.swap(unsent_);
    asio::async_write(socket_, asio::buffer(sending_),
                      [self = shared_from_this()](boost::system::error_code error, std::size_t) {
                        self->sending_.clear();
                        if (error) return self->socket_.close();
                        if (!self->unsent_.empty()) self->flush();
                      });
  }

  tcp::socket socket_;
  std::string sending_;
  std::string unsent_;
};

std::string describe(const conclave::Result<Verdict>& verdict) {
  if (!verdict) {
    const bool unknown = verdict.error().outcome == conclave::Outcome::kMayHaveHappened;
    return (unknown ? "unknown " : "failed ") + to_string(verdict.error());
  }
  if (*verdict == Verdict::kDone) return "done";
  return *verdict == Verdict::kDuplicate ? "duplicate" : "declined";
}

asio::awaitable<void> respond(std::shared_ptr<Connection> connection, std::string line, conclave::Session session,
                              Statistics& statistics) {
  std::istringstream words(line);
  Transfer order;
  words >> order.id;
  if (order.id == "status") {
    connection->send("status in_flight=" + std::to_string(statistics.in_flight) +
                     " ticks=" + std::to_string(statistics.ticks) +
                     " longest_stall_ms=" + std::to_string(statistics.longest_stall.count()));
    co_return;
  }
  words >> order.from >> order.to >> order.amount;
  if (!words || order.amount <= 0 || order.from == order.to || line.find('/') != std::string::npos) {
    connection->send(order.id + " failed expected ID FROM TO AMOUNT, with two accounts, a positive amount and no '/'");
    co_return;
  }
  ++statistics.in_flight;
  const auto verdict = co_await transfer(session, order);
  --statistics.in_flight;
  connection->send(order.id + " " + describe(verdict));
}

// Starts a coroutine for each request. The connection closes after the last response.
asio::awaitable<void> read_requests(std::shared_ptr<Connection> connection, conclave::Session session,
                                    Statistics& statistics) {
  std::string input;
  for (;;) {
    boost::system::error_code error;
    const std::size_t size =
        co_await asio::async_read_until(connection->socket(), asio::dynamic_buffer(input, kLineMax), '\n',
                                        asio::redirect_error(asio::use_awaitable, error));
    if (error) co_return;
    spawn(connection->socket().get_executor(), respond(connection, input.substr(0, size), session, statistics));
    input.erase(0, size);
  }
}

asio::awaitable<void> accept_connections(tcp::acceptor acceptor, conclave::Session session, Statistics& statistics) {
  for (;;) {
    auto socket = co_await acceptor.async_accept(asio::use_awaitable);
    spawn(acceptor.get_executor(), read_requests(std::make_shared<Connection>(std::move(socket)), session, statistics));
  }
}

// Measures how late a 1 ms timer fires. Any handler that blocked the loop would delay it.
asio::awaitable<void> measure_stalls(asio::steady_timer timer, Statistics& statistics) {
  for (;;) {
    timer.expires_after(1ms);
    co_await timer.async_wait(asio::use_awaitable);
    const std::chrono::duration<double, std::milli> late = std::chrono::steady_clock::now() - timer.expiry();
    statistics.longest_stall = std::max(statistics.longest_stall, late);
    ++statistics.ticks;
  }
}

}  // namespace

int main(int argc, char** argv) try {
  std::uint16_t port = 0;
  if (argc != 2 || !(std::istringstream(argv[1]) >> port)) {
    std::cerr << "usage: asio_transfers PORT\n";
    return 2;
  }
  // Blocking calls are fine before the loop runs.
  const auto client = conclave::Client::open(conclave::ClientOptions::from_environment().or_throw()).or_throw();
  const auto session = conclave::Session::open(client, {.reopen = true}).or_throw();
  Statistics statistics;

  asio::io_context io;  // declared last, so that its destructor cancels the pending transfers while the client runs
  tcp::acceptor acceptor(io, {asio::ip::address_v4::loopback(), port});
  std::cout << "listening on " << acceptor.local_endpoint() << std::endl;
  spawn(io.get_executor(), accept_connections(std::move(acceptor), session, statistics));
  spawn(io.get_executor(), measure_stalls(asio::steady_timer(io), statistics));
  asio::signal_set signals(io, SIGINT, SIGTERM);
  signals.async_wait([&io](boost::system::error_code, int) { io.stop(); });
  io.run();
} catch (const std::exception& e) {
  std::cerr << e.what() << '\n';
  return 1;
}
