// A TCP proxy for tests, whose connections can go dead without a word: what a lost route or a forgotten NAT entry does.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <mutex>
#include <string>
#include <thread>
#include <vector>

namespace conclave::testing {

class TestProxy {
 public:
  explicit TestProxy(std::uint16_t to);
  ~TestProxy();
  TestProxy(const TestProxy&) = delete;
  TestProxy& operator=(const TestProxy&) = delete;

  std::string endpoint() const { return "http://127.0.0.1:" + std::to_string(port_); }
  // The connections there are stay open and carry nothing any more.
  void kill_connections_silently();
  void black_hole(bool on) { black_hole_ = on; }    // new connections are accepted and carry nothing
  int connections() const { return connections_; }  // ever accepted
  int closed() const { return closed_; }
  int watch_requests() const { return watch_requests_; }
  int puts() const { return puts_; }
  int batches() const { return batches_; }  // that hold calls
  std::size_t response_bytes() const { return response_bytes_; }
  void stall_connects(bool on);  // new connections are not established until it is turned off
  void stop_listening();         // new connections are refused, and the open ones keep working

  // Takes the next request that contains `text` out of its connection, and closes that once `then` has returned. `then`
  // runs on the proxy's thread. `deliver` sends the request to the server and discards the response; it may be kept.
  // If several pending interceptions match a request, the oldest takes it.
  using Deliver = std::function<void()>;
  void intercept(std::string text, std::function<void(const Deliver& deliver)> then);
  void swallow(std::string text);  // discards every request that contains it, and leaves the connection open
  int swallowed() const { return swallowed_; }
  void rewrite(std::string text, std::string replacement);            // in every request
  void rewrite_responses(std::string text, std::string replacement);  // instead of requests
  int rewritten() const { return rewritten_; }

 private:
  struct Pair {
    int client;
    int server;
    bool dead;
  };
  struct Interception {
    std::string text;
    std::function<void(const Deliver&)> then;
  };
  void run();
  bool forward(int from, int to, bool request);

  const std::uint16_t to_;
  std::uint16_t port_ = 0;
  int listener_ = -1;
  std::atomic<bool> stop_{false};
  std::atomic<int> swallowed_{0};
  std::atomic<int> rewritten_{0};
  std::atomic<bool> black_hole_{false};
  std::atomic<bool> listening_{true};
  std::atomic<int> connections_{0};
  std::atomic<int> closed_{0};
  std::atomic<int> watch_requests_{0};
  std::atomic<int> puts_{0};
  std::atomic<int> batches_{0};
  std::atomic<std::size_t> response_bytes_{0};
  std::atomic<int> backlog_filler_{-1};  // a connection, while connects are stalled
  std::mutex mutex_;
  std::vector<Pair> pairs_;
  std::string swallowed_text_;
  std::string rewritten_text_;
  std::string replacement_;
  bool rewrites_requests_ = true;
  std::vector<Interception> interceptions_;
  std::thread thread_;
};

}  // namespace conclave::testing
