#include "conclave/watch.h"

#include <atomic>
#include <utility>

#include "client/calls/drivers.h"
#include "client/core.h"
#include "codec/codec.h"
#include "conclave/nonblocking.h"
#include "watch/relisting_watch.h"
#include "watch/scoped_watch.h"

namespace conclave {
inline namespace v1 {

namespace internal {
namespace {

Result<std::shared_ptr<WatchReader>> make_watch(const std::shared_ptr<Core>& core, WatchOptions options) {
  if (core->closed()) return fail(core->why_closed());
  if (number(options.from) < 0) return fail(Code::kInvalidArgument, "from: must not be negative");
  if (!options.puts && !options.deletes)
    return fail(Code::kInvalidArgument, "puts and deletes cannot both be disabled");
  if (options.relist && !(options.puts && options.deletes))
    return fail(Code::kInvalidArgument, "relist: needs puts and deletes");
  if (auto body = encode_watch(options, options.from, core->keys()); !body) return fail(std::move(body.error()));
  const bool has_start = options.from != Revision{};
  std::shared_ptr<WatchReader> watch = options.relist ? make_relisting_watch(core, std::move(options))
                                                      : std::make_shared<WatchCore>(core, std::move(options));
  if (!has_start) WatchReader::precede_writes(watch);
  return watch;
}

struct OwnedWatch {
  OwnedWatch(std::shared_ptr<Handle> client, std::shared_ptr<WatchReader> reader)
      : handle(std::move(client)), watch(std::move(reader)) {}

  Core& core() const { return *handle->core(); }
  Task<Status> wait_ready(const CallOptions& call) const {
    return owning(watch.get(), watch->wait_ready(Limit::of(call)));
  }
  Task<Result<WatchBatch>> next(const CallOptions& call) const {
    return owning(watch.get(), watch->next(Limit::of(call)));
  }

  const std::shared_ptr<Handle> handle;  // destroyed last
  const ScopedWatch watch;
};

}  // namespace
}  // namespace internal

using internal::Access;

class Watch::Impl : public internal::OwnedWatch {
  using OwnedWatch::OwnedWatch;
};

Watch::Watch(std::shared_ptr<Impl> impl) : impl_(std::move(impl)) {}
Watch::Watch(Watch&&) noexcept = default;
Watch& Watch::operator=(Watch&&) noexcept = default;
Watch::~Watch() = default;

Result<Watch> Watch::open(const Client& client, WatchOptions options) {
  const auto& handle = Access::handle(client);
  auto watch = internal::make_watch(handle->core(), std::move(options));
  if (!watch) return fail(std::move(watch.error()));
  return Access::make<Watch>(handle, std::move(*watch));
}

Status Watch::wait_ready(CallOptions call) const { return block(impl_->core(), impl_->wait_ready(call)); }

void nonblocking::wait_ready(const Watch& watch, const CallOptions& call, Completion<void> done) {
  start(Access::impl(watch).core(), Access::impl(watch).wait_ready(call), std::move(done));
}

Result<WatchBatch> Watch::next(CallOptions call) { return block(impl_->core(), impl_->next(call)); }

void nonblocking::next(Watch& watch, const CallOptions& call, Completion<WatchBatch> done) {
  start(Access::impl(watch).core(), Access::impl(watch).next(call), std::move(done));
}

Revision Watch::synced() const { return impl_->core().forked() ? Revision{} : impl_->watch->synced(); }

ResponseHeader Watch::header() const { return impl_->core().forked() ? ResponseHeader{} : impl_->watch->header(); }

std::chrono::milliseconds Watch::lag() const {
  return impl_->core().forked() ? std::chrono::milliseconds::max() : impl_->watch->lag();
}

void Watch::request_progress() const {
  if (!impl_->core().forked()) impl_->watch->request_progress();
}

void Watch::close() {
  if (!impl_->core().forked()) impl_->watch.close();
}

// Passes the batches to the application on the callback threads, one callback for each.
class Subscription::Impl : public internal::OwnedWatch, public std::enable_shared_from_this<Impl> {
 public:
  Impl(std::shared_ptr<internal::Handle> client, std::shared_ptr<internal::WatchReader> reader, WatchHandler handler,
       std::function<void(const Error&)> on_end)
      : OwnedWatch(std::move(client), std::move(reader)), handler_(std::move(handler)), on_end_(std::move(on_end)) {}

  void start() {
    trigger_->target = weak_from_this();
    watch->set_listener([trigger = trigger_] { trigger->pull(); });
    trigger_->pull();  // for what arrived before
  }

  void end() {
    if (core().forked()) return;
    watch->set_listener(nullptr);
    trigger_->queue->close();
    watch.close();
  }

 private:
  // A transport thread holds only this, so that it never destroys the application's handlers.
  struct Trigger {
    explicit Trigger(std::unique_ptr<internal::CallbackQueue> callbacks) : queue(std::move(callbacks)) {}

    // At most one callback waits or runs.
    void pull() {
      if (posted.exchange(true)) return;
      queue->post([weak = target] {
        if (const auto self = weak.lock()) self->run();
      });
    }

    const std::unique_ptr<internal::CallbackQueue> queue;
    std::weak_ptr<Impl> target;
    std::atomic<bool> posted{false};
  };

  void run() {
    const std::shared_ptr<void> again(nullptr, [this](std::nullptr_t) {  // also when the handler throws
      trigger_->posted = false;  // first, so that a batch that arrives after the check posts by itself
      if (watch->has_batch() || (watch->ended() && !told_end_)) trigger_->pull();
    });
    if (const auto batch = watch->try_next()) {
      handler_(*batch);
    } else if (const auto why = watch->ended(); why && !told_end_.exchange(true)) {
      on_end_(*why);
    }
  }

  const WatchHandler handler_;
  const std::function<void(const Error&)> on_end_;
  const std::shared_ptr<Trigger> trigger_ = std::make_shared<Trigger>(core().callback_queue("subscription"));
  std::atomic<bool> told_end_{false};
};

Subscription::Subscription(std::shared_ptr<Impl> impl) : impl_(std::move(impl)) {}
Subscription::Subscription(Subscription&&) noexcept = default;

Subscription& Subscription::operator=(Subscription&& other) noexcept {
  if (impl_) impl_->end();
  impl_ = std::move(other.impl_);
  return *this;
}

Subscription::~Subscription() {
  if (impl_) impl_->end();
}

Status Subscription::wait_ready(CallOptions call) const { return block(impl_->core(), impl_->wait_ready(call)); }

void nonblocking::wait_ready(const Subscription& subscription, const CallOptions& call, Completion<void> done) {
  start(Access::impl(subscription).core(), Access::impl(subscription).wait_ready(call), std::move(done));
}

Result<Subscription> subscribe(const Client& client, WatchOptions options, WatchHandler handler,
                               std::function<void(const Error&)> on_end) {
  if (!handler) return fail(Code::kInvalidArgument, "handler: not set");
  if (!on_end) {
    on_end = [&core = Access::core(client), key = options.key](const Error& why) {
      core.log(LogLevel::kWarning, key + ": the subscription has ended: " + to_string(why));
    };
  }
  const auto& handle = Access::handle(client);
  auto watch = internal::make_watch(handle->core(), std::move(options));
  if (!watch) return fail(std::move(watch.error()));
  auto subscription = Access::make<Subscription>(handle, std::move(*watch), std::move(handler), std::move(on_end));
  Access::impl(subscription).start();
  return subscription;
}

}  // namespace v1
}  // namespace conclave
