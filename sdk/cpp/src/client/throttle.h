// For requests that come by the hundred and that nobody waits for one by one, such as the lists of a thousand views
// that begin together: only so many are under way at once, because each takes a connection.
#pragma once

#include <cstddef>
#include <deque>
#include <functional>
#include <memory>
#include <mutex>

namespace conclave::inline v1::internal {

class Core;

// Safe from all threads.
class Throttle {
 public:
  using Pass = std::shared_ptr<void>;  // held while the request is under way
  using Go = std::function<void(Pass)>;

  explicit Throttle(Core& core) : core_(core) {}
  // Runs `go` at once or, as soon as others are done, on the timer thread. It must not own the client.
  void enter(Go go);

 private:
  Pass pass();
  void left();

  Core& core_;
  std::mutex mutex_;
  std::size_t inside_ = 0;
  std::deque<Go> waiting_;
};

}  // namespace conclave::inline v1::internal
