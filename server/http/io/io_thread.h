// One thread with its connections. Each round it takes what is ready (sockets, letters of other threads), then runs the
// calls that became complete between two BatchHooks, then the streams that were woken, then writes what there is to
// write: one system call a connection, however many answers it has.
#pragma once

#include <atomic>
#include <boost/asio/executor_work_guard.hpp>
#include <boost/asio/io_context.hpp>
#include <boost/asio/steady_timer.hpp>
#include <chrono>
#include <deque>
#include <memory>
#include <string>
#include <thread>
#include <unordered_map>
#include <vector>

#include "base/thread.h"
#include "http/io/inbox.h"
#include "http/io/listener.h"
#include "http/io/response.h"
#include "http/io/server_options.h"
#include "http/router/call_counts.h"
#include "http/wire/limits.h"

namespace http {

class IoThread;

// Creates the protocol handler for an accepted socket, which it then owns.
using ConnectionFactory = std::shared_ptr<Connection> (*)(IoThread& io, int socket, std::shared_ptr<const Peer> peer,
                                                          bool tcp);

// What all io threads of a server share. Read-only but for the counters.
struct Shared {
  Shared(const Router& the_router, ServerOptions the_options, ConnectionFactory factory)
      : router(the_router), options(std::move(the_options)), make_connection(factory) {}

  const Router& router;
  ServerOptions options;
  const ConnectionFactory make_connection;
  std::shared_ptr<Tls> tls;  // null: no listener speaks it
  std::atomic<uint64_t> connections_accepted{0};
  std::atomic<uint64_t> connections_open{0};
  std::atomic<uint64_t> streams_open{0};
  std::atomic<uint64_t> requests{0};
  std::atomic<uint64_t> bytes_received{0};
  std::atomic<uint64_t> bytes_sent{0};
  std::atomic<uint64_t> requests_refused{0};  // over limits.requests_bytes_max
  std::atomic<size_t> requests_bytes{0};      // kept of requests; see limits.requests_bytes_max
  // Requests already take as much memory as they may.
  bool crowded() const { return requests_bytes.load(std::memory_order_relaxed) > options.limits.requests_bytes_max; }
  std::atomic<bool> accepting{true};
  Mutex mutex;
  Condition drained;  // connections_open may have become 0, accepting false
};

class IoThread {
 public:
  using Clock = std::chrono::steady_clock;

  IoThread(Shared& shared, size_t index);
  ~IoThread();
  IoThread(const IoThread&) = delete;
  IoThread& operator=(const IoThread&) = delete;

  // Owner's thread.
  void count_calls();  // of all methods that the router has by now; before anybody asks for calls()
  void start();
  void begin_stop();  // drains all connections, also those that are added later
  void join();        // closes every connection that is left

  // Any thread.
  boost::asio::io_context& context() { return context_; }
  const std::shared_ptr<Inbox>& inbox() const { return inbox_; }
  static IoThread* current() { return current_; }  // of the calling thread; null: it is not an io thread
  uint64_t calls(const Router::Endpoint& method, size_t event) const;

  // Io thread only, from here on.
  void count(const Router::Endpoint& method, size_t event);
  void adopt(int socket, std::shared_ptr<const Peer> peer, bool tcp, Speaks speaks = Speaks::kPlain,
             Serves serves = Serves::kAll);
  void add(const std::shared_ptr<Connection>& connection);
  void replace(Connection& connection, std::shared_ptr<Connection> by);  // `by` goes on with its client
  void forget(Connection& connection);
  void call_ready(std::shared_ptr<Connection> connection) { ready_.push_back(std::move(connection)); }
  void count_multiplexed_call() { ++multiplexed_calls_; }  // one of several that a ready connection may have
  void woken(std::shared_ptr<Stream> stream) { woken_.push_back(std::move(stream)); }
  void unsettled(std::shared_ptr<Connection> connection) { unsettled_.push_back(std::move(connection)); }
  // It has had its share of this pass: settled again in the next one, which looks at all sockets before.
  void next_pass(std::shared_ptr<Connection> connection);
  // Queues a connection for shed_oldest(), which calls Connection::shed() and returns false if the queue is empty.
  void sheddable(std::weak_ptr<Connection> connection) { sheddable_.push_back(std::move(connection)); }
  bool shed_oldest();
  uint64_t pass() const { return pass_; }

  Shared& shared() { return shared_; }
  const Limits& limits() const { return shared_.options.limits; }
  bool has_leader() const { return !shared_.options.has_leader || shared_.options.has_leader(); }
  bool refuses_clients() const { return shared_.options.refuses_clients && shared_.options.refuses_clients(); }
  // For more than that many times `leaderless_max`, as of the last sweep.
  bool leaderless(int periods) const { return leaderless_for_ > periods * shared_.options.leaderless_max; }
  size_t index() const { return index_; }
  Clock::time_point now() const { return now_; }  // of this pass
  Responses& responses() { return responses_; }
  char* read_buffer() { return read_buffer_.get(); }
  std::string& scratch() { return scratch_; }  // for one message being encoded

  // One pass: waits for something to happen unless `wait` is false; false: nothing has. For the thread and for
  // fuzzing.
  bool run_pass(bool wait);

 private:
  void run();
  void read_letters();
  void settle();
  void run_calls();
  bool pump_streams();
  void sweep();
  void look_for_leader(Clock::time_point now);
  void arm_sweep();
  void drain_connections();

  Shared& shared_;
  const size_t index_;
  boost::asio::io_context context_;
  boost::asio::executor_work_guard<boost::asio::io_context::executor_type> work_;  // it never runs dry
  boost::asio::steady_timer sweep_timer_;
  bool sweep_armed_ = false;
  std::shared_ptr<Inbox> inbox_;
  std::vector<Letter> letters_;
  std::vector<std::shared_ptr<Connection>> connections_;
  std::vector<std::shared_ptr<Connection>> ready_;      // with a complete call
  std::deque<std::shared_ptr<Stream>> woken_;           // to be pulled
  std::vector<std::shared_ptr<Connection>> unsettled_;  // to be written and read on
  std::vector<std::shared_ptr<Connection>> settling_;   // the same, while a round works on them
  std::vector<std::shared_ptr<Connection>> later_;      // for the next pass
  std::deque<std::weak_ptr<Connection>> sheddable_;
  uint64_t pass_ = 0;
  size_t multiplexed_calls_ = 0;  // read in this pass
  std::unique_ptr<char[]> read_buffer_;
  std::string scratch_;
  Responses responses_;
  std::unordered_map<const void*, CallCounts> calls_;  // by UnaryMethod or StreamMethod
  decltype(calls_)::pointer last_counted_ = nullptr;   // saves a lookup for most events
  Clock::time_point now_;
  Clock::time_point last_leader_;  // when there was one
  Clock::duration leaderless_for_{0};
  bool stopping_ = false;
  bool ended_ = false;
  std::thread thread_;
  static thread_local IoThread* current_;
};

}  // namespace http
