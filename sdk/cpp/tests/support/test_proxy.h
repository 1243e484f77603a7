// A TCP proxy for tests, whose connections can go dead without a word: what a lost route or a forgotten NAT entry does.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <string>
#include <vector>

#include "sdk/cpp/testing/wires.h"

namespace conclave::testing {

class TestProxy {
 public:
  explicit TestProxy(std::uint16_t to);

  std::string endpoint() const { return "http://127.0.0.1:" + std::to_string(port_); }
  // The connections there are stay open and carry nothing any more.
  void kill_connections_silently() { wires_.silence(0); }
  void black_hole(bool on) {
    on ? wires_.black_hole(0) : wires_.heal();
  }                                                          // new connections are accepted and carry nothing
  int connections() const { return wires_.connections(0); }  // ever accepted
  int closed() const {
    const int accepted = connections();
    return accepted - wires_.open_connections();
  }
  int watch_requests() const { return watch_requests_; }
  int puts() const { return puts_; }
  int batches() const { return batches_; }  // that hold calls
  std::size_t response_bytes() const { return response_bytes_; }
  void stall_connects(bool on) { wires_.stall(0, on); }  // new connections are not established until it is turned off
  void stop_listening() { wires_.shut(0); }              // new connections are refused, and the open ones keep working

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
  struct Interception {
    std::string text;
    std::function<void(const Deliver&)> then;
  };
  bool filter(std::string& piece, bool is_request, int server_socket);
  void set_rewrite(std::string text, std::string replacement, bool in_requests);

  std::atomic<int> swallowed_{0};
  std::atomic<int> rewritten_{0};
  std::atomic<int> watch_requests_{0};
  std::atomic<int> puts_{0};
  std::atomic<int> batches_{0};
  std::atomic<std::size_t> response_bytes_{0};
  // These belong to the thread of wires_.
  std::string swallowed_text_;
  std::string rewritten_text_;
  std::string replacement_;
  bool rewrites_requests_ = true;
  std::vector<Interception> interceptions_;
  mutable Wires wires_;  // has one door
  const std::uint16_t port_;
};

}  // namespace conclave::testing
