#include "http/beast/io.h"

#include <algorithm>
#include <atomic>
#include <boost/asio/executor_work_guard.hpp>
#include <boost/asio/ip/tcp.hpp>
#include <chrono>
#include <cstdlib>
#include <deque>
#include <exception>
#include <memory>
#include <system_error>
#include <thread>

#include "http/dialer.h"
#include "runtime/fork.h"
#include "runtime/guarded.h"
#include "runtime/thread.h"

namespace conclave::inline v1::internal {

namespace {

void end();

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

// A handshake takes milliseconds of CPU time, so hundreds would stall the open connections if they shared their thread.
class HandshakeThreads {
 public:
  PacedQueue& next() CONCLAVE_EXCLUDES(mutex_) {
    const MutexGuard lock(mutex_);
    if (threads_.empty()) {
      threads_.resize(std::clamp(std::thread::hardware_concurrency(), 1U, kThreadsMax));
      std::atexit(&end);  // again, so that it runs before a cleanup that OpenSSL has registered in the meantime
    }
    current_ = (current_ + 1) % threads_.size();
    return threads_[current_].queue;
  }
  PacedQueue* current() CONCLAVE_EXCLUDES(mutex_) {  // null until next() has started the threads
    const MutexGuard lock(mutex_);
    return threads_.empty() ? nullptr : &threads_[current_].queue;
  }
  void stop() CONCLAVE_EXCLUDES(mutex_) {
    const MutexGuard lock(mutex_);
    for (Thread& thread : threads_) thread.worker.stop();
  }

 private:
  static constexpr unsigned kThreadsMax = 4;
  struct Thread {
    Worker worker{"conclave-tls"};
    PacedQueue queue{worker.context()};
  };

  AnnotatedMutex mutex_;
  std::deque<Thread> threads_ CONCLAVE_GUARDED_BY(mutex_);
  std::size_t current_ CONCLAVE_GUARDED_BY(mutex_) = 0;
};

// Measures how long a new connection would wait for the threads that it needs.
class Backlog {
 public:
  bool sample(HandshakeThreads& handshakes, boost::asio::io_context& connections) {
    const auto now = Clock::now();
    Clock::time_point posted{};
    if (!posted_.compare_exchange_strong(posted, now)) return now - posted > kLate || now < late_until_.load();
    const auto finish = [this, now] {
      if (Clock::now() - now > kLate) late_until_ = Clock::now() + 2 * kBacklogCheck;
      posted_ = Clock::time_point{};
    };
    const auto second_pass = [&connections, finish] { boost::asio::post(connections, finish); };
    const auto first_pass = [&connections, second_pass] { boost::asio::post(connections, second_pass); };
    if (PacedQueue* const queue = handshakes.current()) {
      queue->post(first_pass);
    } else {
      first_pass();
    }
    return now < late_until_.load();
  }

 private:
  using Clock = std::chrono::steady_clock;
  // A measurement takes two passes of each thread, and a first request over TLS about eight.
  static constexpr std::chrono::milliseconds kLate{160};

  std::atomic<Clock::time_point> posted_{};
  std::atomic<Clock::time_point> late_until_{};
};

// Never destroyed once it is used: connections and name lookups may outlive main().
struct Io {
  Io() {
    try {
      const boost::asio::ip::tcp::socket opens_epoll(connections.context());
    } catch (const boost::system::system_error& error) {
      throw std::system_error(error.code().value(), std::generic_category(), "cannot set up network I/O");
    }
  }
  const Birthplace birthplace{};
  Backlog backlog;
  Worker connections{"conclave-io"};
  Worker long_work{"conclave-large"};
  HandshakeThreads handshakes;
};

std::atomic<Io*> current{nullptr};

// At the exit nothing may run any more that uses what is destroyed then.
void end() {
  Io* const io = current;
  if (io->birthplace.left()) return;
  io->connections.stop();
  io->long_work.stop();
  io->handshakes.stop();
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

PacedQueue& next_handshake_queue() { return io().handshakes.next(); }

bool transport_backlogged() { return io().backlog.sample(io().handshakes, io_context()); }

bool transport_lost() { return false; }

}  // namespace conclave::inline v1::internal
