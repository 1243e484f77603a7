// Calls for which no thread waits. At most kAsyncCallsMax per client are in flight, since each may need a connection.
// The others queue here in order, while their deadlines run. This class also passes results to the callback threads.
#pragma once

#include <cstddef>
#include <deque>
#include <functional>
#include <memory>
#include <mutex>
#include <stop_token>
#include <string>

#include "client/rpc.h"
#include "runtime/callbacks.h"

namespace conclave::inline v1::internal {

constexpr std::size_t kAsyncCallsMax = 64;

class AsyncCalls : public std::enable_shared_from_this<AsyncCalls> {
 public:
  // Those of this client; made for its first call, and kept until the client is closed or has ended.
  static std::shared_ptr<AsyncCalls> of(const std::shared_ptr<Core>& core);
  AsyncCalls(const Core& core, std::string name);

  // `done` runs once, on a thread of the client's or the transport's, or inside this call: it must not block.
  void start(std::shared_ptr<Core> core, Request request, const std::stop_token& stop, Done done);
  // Runs `callback` on a callback thread, one at a time and in order. As many may wait as there were calls. None runs
  // once the client is closed.
  void call_back(std::function<void()> callback);

 private:
  class One;
  void run_waiting();
  void left();
  void run_callback();
  void post();

  const Core& core_;  // used only on its callback threads, which it outlives
  const std::unique_ptr<CallbackQueue> callbacks_;
  std::mutex mutex_;
  std::deque<std::shared_ptr<One>> waiting_;
  std::size_t running_ = 0;
  bool busy_ = false;  // somebody starts those who wait
  std::deque<std::function<void()>> ready_;
  bool posted_ = false;  // run_callback() will run
};

}  // namespace conclave::inline v1::internal
