#include "lock/async_acquisition.h"

#include <cstdint>
#include <optional>
#include <stop_token>
#include <string>
#include <utility>

#include "lock/contenders.h"
#include "lock/holder_lookup.h"
#include "lock/waiter.h"
#include "watch/watch_core.h"

namespace conclave::inline v1::internal {

namespace {

// All steps run on the timer thread, so there is no mutex. The deadline timer owns the object; when the client shuts
// down and drops its timers, the destructor reports that.
class AsyncAcquisition : public std::enable_shared_from_this<AsyncAcquisition> {
 public:
  AsyncAcquisition(std::shared_ptr<SessionSource> source, LockSpec spec, TimePoint deadline, Acquired done)
      : source_(std::move(source)), spec_(std::move(spec)), deadline_(deadline), done_(std::move(done)) {}
  ~AsyncAcquisition() { finish(fail(Core::closed_error())); }
  AsyncAcquisition(const AsyncAcquisition&) = delete;
  AsyncAcquisition& operator=(const AsyncAcquisition&) = delete;

  void start(const std::stop_token& stop) {
    stop_ = stop;
    timer_ = source_->core().loop().at(deadline_, [self = shared_from_this()] { self->give_up(); });
    restart();
  }

 private:
  using Step = void (AsyncAcquisition::*)();

  // Passes events from any thread to the timer thread, and drops those of an earlier attempt.
  struct Poster {
    std::shared_ptr<Core> core;
    std::weak_ptr<AsyncAcquisition> target;
    std::uint64_t attempt;
    void operator()(std::function<void(AsyncAcquisition&)> step) const {
      core->loop().post([target = target, attempt = attempt, step = std::move(step)] {
        const auto self = target.lock();
        if (self && self->attempt_ == attempt) step(*self);
      });
    }
  };
  Poster poster() { return {source_->core().shared_from_this(), weak_from_this(), attempt_}; }
  std::function<void()> later(Step step) {
    return [post = poster(), step] { post(step); };
  }

  void restart();
  void send();
  void on_response(const Result<TxnResult>& result);
  void proceed(Waiter::Next next);
  void on_watch();
  void on_vanished() { fail_with(hold_->removed_by_others().error()); }
  void end_watch();
  void end_attempt();
  void give_up();
  void fail_with(Error error);
  void finish(Result<std::unique_ptr<Hold>> result);

  const std::shared_ptr<SessionSource> source_;
  const LockSpec spec_;
  const TimePoint deadline_;
  Acquired done_;  // null once finished
  std::stop_token stop_;
  Loop::TimerId timer_ = 0;

  // One attempt per lease.
  std::uint64_t attempt_ = 0;
  std::shared_ptr<SessionCore> session_;
  std::unique_ptr<Hold> hold_;
  std::unique_ptr<Waiter> waiter_;  // null while in the session's local queue
  std::optional<HolderLookup> holder_;
  std::shared_ptr<WatchCore> watch_;
  std::stop_source cancel_request_;
  std::optional<std::stop_callback<std::function<void()>>> on_stop_;
  std::optional<std::stop_callback<std::function<void()>>> on_session_change_;
  std::optional<std::stop_callback<std::function<void()>>> on_vanished_;
};

void AsyncAcquisition::restart() {
  end_attempt();
  const SessionSource::Current current = source_->current();
  session_ = current.session;
  if (stop_.stop_requested() || deadline_ <= BootClock::now()) return give_up();
  on_stop_.emplace(stop_, later(&AsyncAcquisition::give_up));
  if (!session_->held()) {
    // Like the blocking calls, this reports the loss only after lost() has fired.
    if (!current.reopens && session_->lost().stop_requested()) return finish(fail(session_->loss_error()));
    on_session_change_.emplace(current.reopens ? current.replaced : session_->lost(),
                               later(&AsyncAcquisition::restart));
    return;
  }
  on_session_change_.emplace(session_->lost(), later(&AsyncAcquisition::restart));
  holder_.emplace(session_, spec_, deadline_);
  holder_->schedule();
  const LocalQueue::Ticket ticket =
      spec_.queues_locally() ? session_->queue().enter(spec_.name, later(&AsyncAcquisition::send)) : 0;
  hold_ = spec_.make_hold(session_, ticket);
  on_vanished_.emplace(hold_->vanished(), later(&AsyncAcquisition::on_vanished));
  if (ticket == 0) send();
}

void AsyncAcquisition::send() {
  if (!waiter_) waiter_ = make_waiter(spec_, *hold_);
  auto request = hold_->request(waiter_->request(), deadline_);
  if (!request) return fail_with(std::move(request.error()));
  session_->start_request(std::move(*request), cancel_request_.get_token(), [post = poster()](Result<Reply> reply) {
    post([reply = std::move(reply)](AsyncAcquisition& self) { self.on_response(self.hold_->response(reply)); });
  });
}

void AsyncAcquisition::on_response(const Result<TxnResult>& result) {
  if (!result) return fail_with(result.error());
  auto next = waiter_->on_response(*result);
  if (!next) return fail_with(std::move(next.error()));
  proceed(*next);
}

void AsyncAcquisition::proceed(Waiter::Next next) {
  if (!session_->held()) return restart();
  if (next == Waiter::Next::kAcquired) return finish(std::move(hold_));
  if (next == Waiter::Next::kRequest) return send();
  watch_ = std::make_shared<WatchCore>(source_->core().shared_from_this(), waiter_->watch());
  watch_->set_listener(later(&AsyncAcquisition::on_watch));
  watch_->start();
}

void AsyncAcquisition::on_watch() {
  if (!watch_) return;
  while (const auto batch = watch_->try_next()) {
    const Waiter::Next next = waiter_->on_batch(*batch);
    if (next == Waiter::Next::kWatch) continue;
    end_watch();
    return proceed(next);
  }
  if (auto why = watch_->ended()) fail_with(std::move(*why));
}

void AsyncAcquisition::end_watch() {
  if (!watch_) return;
  watch_->set_listener(nullptr);
  std::exchange(watch_, nullptr)->end({.code = Code::kCancelled, .message = "no longer waited for"});
}

void AsyncAcquisition::end_attempt() {
  ++attempt_;
  on_stop_.reset();
  on_vanished_.reset();
  on_session_change_.reset();
  std::exchange(cancel_request_, std::stop_source()).request_stop();
  end_watch();
  holder_.reset();
  waiter_ = nullptr;
  hold_ = nullptr;  // removes the key in the background
}

void AsyncAcquisition::give_up() {
  if (stop_.stop_requested()) return finish(fail(Code::kCancelled, "stopped by the caller"));
  if (!session_->held())
    return finish(fail(source_->current().reopens ? spec_.timeout(kSessionNotReopened) : session_->loss_error()));
  std::string holder;
  if (holder_) holder = waiter_ ? holder_->describe(waiter_->blocker()) : holder_->describe_local_wait();
  finish(fail(spec_.timeout(holder)));
}

void AsyncAcquisition::fail_with(Error error) {
  if (!session_->held() || source_->requeues_after(error)) return restart();
  if (error.code == Code::kDeadlineExceeded) return give_up();
  finish(fail(std::move(error)));
}

void AsyncAcquisition::finish(Result<std::unique_ptr<Hold>> result) {
  const Acquired done = std::exchange(done_, nullptr);
  if (!done) return;
  end_attempt();
  source_->core().loop().cancel(timer_);
  --source_->async_acquisitions();
  done(std::move(result));
}

}  // namespace

void acquire_hold_async(std::shared_ptr<SessionSource> source, LockSpec spec, const CallOptions& call, Acquired done) {
  if (auto checked = spec.check(); !checked) return done(fail(std::move(checked.error())));
  Core& core = source->core();
  if (core.closed()) return done(fail(core.why_closed()));
  if (++source->async_acquisitions() > kAsyncAcquisitionsMax) {
    --source->async_acquisitions();
    return done(fail(Code::kResourceExhausted,
                     "cannot wait for " + quote_name(spec.name) + ": the session already has " +
                         std::to_string(kAsyncAcquisitionsMax) + " pending asynchronous acquisitions"));
  }
  auto acquisition = std::make_shared<AsyncAcquisition>(std::move(source), std::move(spec),
                                                        deadline_of(call, std::nullopt), std::move(done));
  core.loop().post([acquisition = std::move(acquisition), stop = call.stop] { acquisition->start(stop); });
}

}  // namespace conclave::inline v1::internal
