#include "lock/ownership.h"

#include <utility>

#include "codec/codec.h"
#include "lock/removal.h"
#include "runtime/weak_call.h"

namespace conclave::inline v1::internal {

namespace {
constexpr std::chrono::milliseconds kWatchKeyAfter{250};
constexpr std::chrono::seconds kWatchAfterRefusal{2};
constexpr std::chrono::milliseconds kLossSignalledWithin{100};  // longer only behind a slow stop callback
}  // namespace

Ownership::Ownership(const Hold& hold)
    : session_(hold.session().shared_from_this()),
      name_(hold.name()),
      key_(hold.key()),
      marker_(hold.marker()),
      revision_(hold.revision()),
      watch_from_(Revision{hold.verified() + 1}),
      vanished_(hold.vanished()) {}

void Ownership::start() {
  on_session_lost_.emplace(session_->lost(), Fire{weak_from_this()});
  on_vanished_.emplace(vanished_, weak_call(this, &Ownership::gone));
  std::scoped_lock lock(mutex_);
  timer_ = session_->core().loop().at(after(kWatchKeyAfter), weak_call(this, &Ownership::watch));
}

void Ownership::watch() {
  const auto watch = std::make_shared<WatchCore>(session_->core().shared_from_this(),
                                                 WatchOptions{.key = key_, .from = watch_from_, .puts = false});
  watch->set_listener(weak_call(this, &Ownership::follow));
  {
    std::scoped_lock lock(mutex_);
    if (ended_ || gone_) return;
    watch_ = watch;
  }
  watch->start();
}

void Ownership::await_loss() {
  const std::stop_token token = lost();
  if (session_->held()) {
    if (ended_) return;
    gone();
    if (suspended_) return;
  }
  pause_until(after(kLossSignalledWithin), token);
}

void Ownership::end() {
  std::shared_ptr<WatchCore> watch;
  std::shared_ptr<Call> call;
  {
    std::scoped_lock lock(mutex_);
    ended_ = true;
    session_->core().loop().cancel(timer_);
    watch = std::move(watch_);
    call = std::move(call_);
  }
  if (call) call->cancel(Code::kCancelled, "it is not needed any more");
  if (!watch) return;
  watch->set_listener(nullptr);
  watch->end({.code = Code::kFailedPrecondition, .message = "the hold has ended"});
}

void Ownership::suspend() {
  std::scoped_lock lock(mutex_);
  suspended_ = true;
}

void Ownership::resume() {
  {
    std::scoped_lock lock(mutex_);
    suspended_ = false;
    if (!gone_while_suspended_) return;
  }
  gone();
}

std::string Ownership::why() const { return gone_ ? "its key was removed" : "the session is lost: " + session_->why(); }

void Ownership::follow() {
  bool removed = false;
  bool unknown = false;
  {
    std::scoped_lock lock(mutex_);
    if (ended_ || !watch_) return;
    while (const auto batch = watch_->try_next()) {
      unknown = unknown || batch->gap.has_value();
      removed = removed || !batch->events.empty();  // puts are not watched
    }
    if (const auto why = watch_->ended()) {
      if (std::exchange(refusal_, why->message) != why->message)
        session_->core().log(LogLevel::kWarning, key_ + ": cannot watch the key, retrying: " + to_string(*why));
      watch_ = nullptr;
      timer_ = session_->core().loop().at(after(kWatchAfterRefusal), weak_call(this, &Ownership::watch));
    }
  }
  if (removed) return gone();
  if (unknown) look();
}

// The history has a gap, and the removal may be in it.
void Ownership::look() {
  auto body = encode_range({.key = key_, .keys_only = true}, session_->core().keys());
  if (!body) return;
  auto call =
      session_->core().start({.path = path::kRange,
                              .body = body->dump(),
                              .effect = Effect::kNone,
                              .attempt_max = session_->core().call_timeout() / 2,
                              .budgeted = false},
                             [weak = weak_from_this()](Result<Reply> reply) {
                               const auto self = weak.lock();
                               if (!self || !reply) return;
                               const auto found = decode_range(reply->json, self->session_->core().keys());
                               if (found.kvs.empty() || number(found.kvs.front().create_revision) != self->revision_)
                                 self->gone();
                             });
  std::scoped_lock lock(mutex_);
  if (!ended_) call_ = std::move(call);
}

void Ownership::gone() {
  {
    std::scoped_lock lock(mutex_);
    if (ended_ || gone_) return;
    if (suspended_) {
      gone_while_suspended_ = true;
      return;
    }
    gone_ = true;
  }
  if (marker_ != key_) remove_in_background(session_, name_, 0, marker_, revision_);
  session_->check_now();  // most likely its lease is gone
  session_->core().firing().fire(lost_);
}

}  // namespace conclave::inline v1::internal
