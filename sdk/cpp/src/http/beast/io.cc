#include "http/beast/io.h"

#include <atomic>
#include <boost/asio/executor_work_guard.hpp>
#include <boost/asio/ip/tcp.hpp>
#include <chrono>
#include <cstdlib>
#include <exception>
#include <memory>
#include <thread>

#include "http/transport.h"
#include "runtime/fork.h"
#include "runtime/thread.h"

namespace conclave::inline v1::internal {

namespace {

class Worker {
 public:
  explicit Worker(const char* name) : thread_(start_thread(name, [this] { run(); })) {}
  ~Worker() { stop(); }
  Worker(const Worker&) = delete;
  Worker& operator=(const Worker&) = delete;

  boost::asio::io_context& context() { return context_; }
  void stop() {
    context_.stop();
    join_or_detach(thread_);
  }

 private:
  void run() {
    while (!context_.stopped()) {
      try {
        context_.run();
      } catch (const std::exception&) {  // no memory for one answer: its deadline tells, and the others go on
      }
    }
  }

  boost::asio::io_context context_{1};
  const boost::asio::executor_work_guard<boost::asio::io_context::executor_type> work_{context_.get_executor()};
  std::thread thread_;
};

// Measures how long a new handshake would wait for its turn.
class Backlog {
 public:
  bool sample(PacedQueue& queue) {
    const auto now = Clock::now();
    Clock::time_point posted{};
    if (!posted_.compare_exchange_strong(posted, now)) return now - posted > kLate || now < late_until_.load();
    queue.post([this, now] {
      if (Clock::now() - now > kLate) late_until_ = Clock::now() + 2 * kBacklogCheck;
      posted_ = Clock::time_point{};
    });
    return now < late_until_.load();
  }

 private:
  using Clock = std::chrono::steady_clock;
  // A measurement takes two passes of the thread, and a first request over TLS about eight.
  static constexpr std::chrono::milliseconds kLate{160};

  std::atomic<Clock::time_point> posted_{};
  std::atomic<Clock::time_point> late_until_{};
};

// Never destroyed once it is used: connections and name lookups may outlive main().
struct Io {
  Io() { boost::asio::ip::tcp::socket opens_epoll(connections.context()); }
  const Birthplace birthplace{};
  Backlog backlog;
  Worker connections{"conclave-io"};
  Worker long_work{"conclave-large"};
  PacedQueue handshakes{connections.context()};
};

std::atomic<Io*> current{nullptr};

// At the exit nothing may run any more that uses what is destroyed then.
void end() {
  Io* const io = current;
  if (io->birthplace.left()) return;
  io->connections.stop();
  io->long_work.stop();
}

Io& io() {
  while (true) {
    Io* known = current;
    if (known != nullptr && !known->birthplace.left()) return *known;
    auto fresh = std::make_unique<Io>();
    if (!current.compare_exchange_strong(known, fresh.get())) continue;  // another thread was faster
    std::atexit(&end);
    return *fresh.release();
  }
}

}  // namespace

boost::asio::io_context& io_context() { return io().connections.context(); }

boost::asio::io_context& long_work_context() { return io().long_work.context(); }

PacedQueue& handshake_queue() { return io().handshakes; }

bool transport_backlogged() { return io().backlog.sample(handshake_queue()); }

bool transport_lost() { return false; }

}  // namespace conclave::inline v1::internal
