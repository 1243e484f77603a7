#include "client/async_calls.h"

#include <map>
#include <optional>
#include <string>
#include <utility>

#include "client/core.h"
#include "runtime/fork.h"
#include "runtime/weak_call.h"

namespace conclave::inline v1::internal {

namespace {
std::mutex all_mutex;
[[maybe_unused]] const int all_mutex_kept = free_after_fork<all_mutex>();
}  // namespace

// Beside the core, which need not know of them.
std::shared_ptr<AsyncCalls> AsyncCalls::of(const std::shared_ptr<Core>& core) {
  std::scoped_lock lock(all_mutex);
  // Keyed by owner, because a later client can have the same address.
  using ByClient = std::map<std::weak_ptr<Core>, std::weak_ptr<AsyncCalls>, std::owner_less<>>;
  static auto& all = *new ByClient;  // as long as any thread may call
  std::weak_ptr<AsyncCalls>& known = all[core];
  if (auto calls = known.lock()) return calls;
  auto calls = std::make_shared<AsyncCalls>(*core, "asynchronous call");
  known = calls;
  std::erase_if(all, [](const auto& entry) { return entry.second.expired(); });
  core->on_close([calls] { calls->callbacks_->close(); }, Core::Closer::kWaitsForCallbacks);
  return calls;
}

AsyncCalls::AsyncCalls(const Core& core, std::string name)
    : core_(core), callbacks_(core.callback_queue(std::move(name))) {}

class AsyncCalls::One : public std::enable_shared_from_this<One> {
 public:
  One(std::shared_ptr<AsyncCalls> all, std::shared_ptr<Core> core, Request request, Done done)
      : all_(std::move(all)), core_(std::move(core)), request_(std::move(request)), done_(std::move(done)) {}

  void arm(const std::stop_token& stop) {
    timer_ = core_->loop().at(request_.deadline, [weak = weak_from_this()] {
      if (const auto self = weak.lock())
        self->give_up(Code::kDeadlineExceeded, "the deadline expired before the request was sent");
    });
    on_stop_.emplace(stop, Stop{weak_from_this()});
  }

  // False: it was over before.
  bool run() {
    {
      std::scoped_lock lock(mutex_);
      if (!done_) return false;
      running_ = true;
    }
    core_->loop().cancel(timer_);  // the call has its own
    auto call = core_->start(std::move(request_), [self = shared_from_this()](Result<Reply> reply) {
      self->finish(std::move(reply));
      self->all_->left();
    });
    std::unique_lock lock(mutex_);
    if (!done_) return true;
    call_ = call;
    const bool stopped = stopped_;
    lock.unlock();
    if (stopped) call->cancel(Code::kCancelled, kStopped);
    return true;
  }

 private:
  static constexpr const char* kStopped = "stopped by the caller";
  struct Stop {
    std::weak_ptr<One> one;
    void operator()() const {
      if (const auto self = one.lock()) self->give_up(Code::kCancelled, kStopped);
    }
  };

  void give_up(Code code, const char* why) {
    std::unique_lock lock(mutex_);
    stopped_ = stopped_ || code == Code::kCancelled;
    const auto call = call_;
    // Taken under the mutex, so that run() cannot send a request that is reported as unsent.
    const Done unsent = running_ ? nullptr : std::exchange(done_, nullptr);
    lock.unlock();
    if (call) call->cancel(code, why);
    if (unsent) unsent(fail(code, why));
  }

  void finish(Result<Reply> reply) {
    Done done;
    {
      std::scoped_lock lock(mutex_);
      done.swap(done_);
      call_ = nullptr;
    }
    if (done) done(std::move(reply));
  }

  const std::shared_ptr<AsyncCalls> all_;
  const std::shared_ptr<Core> core_;
  Request request_;
  Loop::TimerId timer_ = 0;
  std::mutex mutex_;
  Done done_;  // null once over
  bool running_ = false;
  bool stopped_ = false;
  std::shared_ptr<Call> call_;
  std::optional<std::stop_callback<Stop>> on_stop_;
};

void AsyncCalls::start(std::shared_ptr<Core> core, Request request, const std::stop_token& stop, Done done) {
  if (stop.stop_requested()) return done(fail(Code::kCancelled, "stopped by the caller"));
  auto one = std::make_shared<One>(shared_from_this(), std::move(core), std::move(request), std::move(done));
  one->arm(stop);
  {
    std::scoped_lock lock(mutex_);
    waiting_.push_back(std::move(one));
  }
  run_waiting();
}

void AsyncCalls::left() {
  {
    std::scoped_lock lock(mutex_);
    --running_;
  }
  run_waiting();
}

// One thread at a time, in a loop: calls that end at once, as all do when the client is closed, come back in here.
void AsyncCalls::run_waiting() {
  std::unique_lock lock(mutex_);
  if (busy_) return;
  busy_ = true;
  while (running_ < kAsyncCallsMax && !waiting_.empty()) {
    auto next = std::move(waiting_.front());
    waiting_.pop_front();
    ++running_;
    lock.unlock();
    const bool ran = next->run();
    next = nullptr;  // what it captured ends without the mutex
    lock.lock();
    if (!ran) --running_;
  }
  busy_ = false;
}

void AsyncCalls::call_back(std::function<void()> callback) {
  std::scoped_lock lock(mutex_);
  ready_.push_back(std::move(callback));
  if (!std::exchange(posted_, true)) post();
}

void AsyncCalls::post() { callbacks_->post(weak_call(this, &AsyncCalls::run_callback)); }

void AsyncCalls::run_callback() {
  struct Again {  // also when the callback throws
    AsyncCalls& all;
    ~Again() {
      std::scoped_lock lock(all.mutex_);
      all.posted_ = !all.ready_.empty();
      if (all.posted_) all.post();
    }
  } again{*this};
  std::function<void()> callback;
  {
    std::scoped_lock lock(mutex_);
    if (ready_.empty()) return;
    callback = std::move(ready_.front());
    ready_.pop_front();
  }
  if (!core_.closed()) callback();
}

}  // namespace conclave::inline v1::internal
