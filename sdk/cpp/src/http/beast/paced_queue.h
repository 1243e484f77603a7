// Starts expensive work in order, one task per pass through the ready handlers of a single-threaded io_context. Work in
// progress therefore finishes first. Without this, a thousand TLS handshakes would share the thread and all time out
// together. A task that waits for the network occupies no slot, so a silent member delays no other.
#pragma once

#include <boost/asio/io_context.hpp>
#include <boost/asio/post.hpp>
#include <deque>
#include <functional>
#include <utility>

namespace conclave::inline v1::internal {

class PacedQueue {
 public:
  explicit PacedQueue(boost::asio::io_context& context) : context_(context) {}

  auto executor() const { return context_.get_executor(); }

  // From any thread.
  void post(std::function<void()> task) {
    boost::asio::post(context_, [this, task = std::move(task)]() mutable {
      tasks_.push_back(std::move(task));
      if (tasks_.size() == 1) schedule();
    });
  }

 private:
  void schedule() {
    boost::asio::post(context_, [this] {
      const std::function<void()> task = std::move(tasks_.front());
      tasks_.pop_front();
      if (!tasks_.empty()) schedule();
      task();
    });
  }

  boost::asio::io_context& context_;
  std::deque<std::function<void()>> tasks_;  // one per connection that waits for its handshake
};

}  // namespace conclave::inline v1::internal
