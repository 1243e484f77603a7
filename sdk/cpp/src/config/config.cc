// ConfigReloader without its type: the newest set is built and validated on a callback thread, and swapped in as a
// whole or not at all.
#include "conclave/config.h"

#include <algorithm>
#include <exception>
#include <mutex>
#include <optional>
#include <stdexcept>
#include <utility>

#include "client/calls/waits.h"
#include "client/core.h"
#include "config/canary_search.h"
#include "config/config_applier.h"
#include "config/config_values.h"
#include "config/layer_follower.h"
#include "document/redaction.h"
#include "document/text.h"
#include "runtime/blocking.h"
#include "runtime/callbacks.h"
#include "runtime/host.h"
#include "runtime/settle.h"
#include "runtime/weak_call.h"

namespace conclave {
inline namespace v1 {
namespace internal {
namespace {

constexpr std::chrono::seconds kRecheckInterval{1};

// Completes the prefixes as publishers do, so that the names of all layers line up.
Status prepare_layers(ReloaderHooks& hooks) {
  hooks.prefix = completed_prefix(std::move(hooks.prefix));
  const auto refuse = [](const std::string& why) { return fail(Code::kInvalidArgument, "inherits: " + why); };
  if (hooks.inherits.size() > kInheritsMax) return refuse("more than " + std::to_string(kInheritsMax) + " prefixes");
  for (std::string& prefix : hooks.inherits) {
    auto managed = releases::managed_prefix(prefix);
    if (!managed) return refuse(managed.error().message);
    prefix = std::move(*managed);
  }
  const std::vector<std::string> layers = layers_of(hooks);
  for (const std::string& prefix : layers) {
    if (std::ranges::count(layers, prefix) > 1) return refuse(config::quote(prefix) + " would be a layer twice");
  }
  return {};
}

}  // namespace

class Reloader::Impl : public std::enable_shared_from_this<Impl> {
 public:
  Impl(std::shared_ptr<Handle> handle, ReloaderHooks hooks)
      : handle_(std::move(handle)),
        hooks_(std::move(hooks)),
        queue_(core().callback_queue("configuration " + hooks_.prefix)),
        settle_(hooks_.settle) {}

  Status open();
  void end();
  const ConfigApplier& applier() const { return *applier_; }
  std::string instance_id() const { return reporters_.empty() ? "" : reporters_.back()->id(); }
  std::chrono::milliseconds staleness() const {
    return core().closed() ? std::chrono::milliseconds::max() : source_->staleness();
  }

 private:
  Core& core() const { return *handle_->core(); }
  Status start();
  bool rechecks() const { return hooks_.recheck || !hooks_.identity_file.empty(); }
  void wake_open();
  void on_change();
  void on_view();
  void on_trouble(const Error& error);
  void refresh();
  void schedule_recheck();
  void on_recheck_timer();
  std::optional<Status> recheck();
  std::optional<Status> apply();
  std::optional<Status> apply_view(const ConfigView& view, bool again);
  bool is_open() const;
  void rejected(Revision revision, const Error& why);

  const std::shared_ptr<Handle> handle_;
  const ReloaderHooks hooks_;
  const std::unique_ptr<CallbackQueue> queue_;
  // Set by start().
  ConfigApplier::Reporters reporters_;
  std::shared_ptr<LayerFollower> source_;
  std::unique_ptr<ConfigApplier> applier_;
  std::uint64_t closer_ = 0;
  std::shared_ptr<void> measured_;
  std::optional<ConfigView> applied_view_;  // for recheck(); the source's view may not have settled

  mutable std::mutex mutex_;
  Condition news_came_;
  bool news_ = false;         // a view that open() has not applied
  bool recheck_due_ = false;  // for open()
  bool open_ = false;
  std::optional<Error> trouble_;  // why there is nothing newer
  Settle settle_;
  Loop::TimerId timer_ = 0;
};

Status Reloader::Impl::start() {
  const LayerFollower::Hooks hooks{weak_call(this, &Impl::on_change), weak_call(this, &Impl::on_view),
                                   weak_call(this, &Impl::on_trouble)};
  const std::vector<std::string> layers = layers_of(hooks_);
  LayerFollower::Selected selected;
  if (const auto& adoption = hooks_.adoption) {
    const std::string own_id = adoption->id.empty() ? default_instance_id() : adoption->id;
    for (const std::string& layer : layers) {
      // Instances of different services may have the same ID.
      std::string id = layer == hooks_.prefix ? own_id : own_id + '@' + config::printable(hooks_.prefix, 256);
      // The current view may be from before an outage, or selected by a former ID, so the state is read again.
      reporters_.push_back(std::make_shared<AdoptionReporter>(handle_->core(), layer, std::move(id), adoption->ttl,
                                                              weak_call(this, &Impl::refresh)));
    }
    selected = [reporters = reporters_, labels = adoption->labels](std::size_t layer, const releases::Selector& by) {
      return releases::selects(by, reporters[layer]->id(), labels);
    };
  }
  const bool follows_states = hooks_.adoption || !hooks_.allow_empty;  // they tell a deleted layer from a new one
  source_ = std::make_shared<LayerFollower>(handle_->core(), layers, follows_states, selected, hooks);
  applier_ = std::make_unique<ConfigApplier>(core(), hooks_, reporters_);
  if (const auto read = applier_->refresh_identities(); !read) return fail(read.error());
  source_->start();
  measured_ = core().gauges().add(weak_call(
      this, [](const Impl& self, Readings& readings) { self.applier_->measure(readings, self.staleness()); }));
  closer_ = core().on_close([source = source_, reporters = reporters_, wake = weak_call(this, &Impl::wake_open)] {
    source->end();
    for (const auto& reporter : reporters) reporter->end();
    wake();
  });
  schedule_recheck();
  return {};
}

// Builds in the caller's thread until there is a valid set.
Status Reloader::Impl::open() {
  if (auto started = start(); !started) return started;
  const TimePoint now = BootClock::now();
  const TimePoint deadline = deadline_of(hooks_.call, core().call_timeout());
  // Disk copies are used when no member gave a good set within half of the time.
  const bool has_file = !hooks_.cache_file.empty() && hooks_.start_from_cache;
  TimePoint until = deadline;
  if (has_file) until = deadline == kNever ? core().cache_due() : now + (deadline - now) / 2;
  std::optional<Error> why;
  while (true) {
    bool has_news = false;
    bool recheck_due = false;
    const auto has_work = [this] {
      const std::lock_guard lock(mutex_);
      return news_ || recheck_due_ || core().closed();
    };
    (void)run_blocking(wait_until(core(), news_came_, has_work, Limit(until, hooks_.call.stop)));
    {
      const std::lock_guard lock(mutex_);
      has_news = std::exchange(news_, false);
      recheck_due = !has_news && std::exchange(recheck_due_, false);
    }
    if (hooks_.call.stop.stop_requested()) return fail(Code::kCancelled, hooks_.prefix + ": cancelled");
    if (core().closed()) return fail(core().why_closed());
    if (recheck_due) {
      if (const std::optional<Status> built = recheck(); built && *built) break;
      if (BootClock::now() < until || hooks_.call.stop.stop_requested()) continue;
    }
    if (has_news) {
      const std::optional<Status> built = apply();
      if (!built) continue;
      if (*built) break;
      why = built->error();
    }
    if (has_news || until < deadline) {  // after a rejection, the copy need not wait
      if (has_file && applier_->apply_cache_file()) break;
      until = deadline;
      continue;
    }
    if (why) return fail(std::move(*why));
    const std::lock_guard lock(mutex_);
    return fail({.code = Code::kDeadlineExceeded,
                 .message = hooks_.prefix + ": timed out waiting for the configuration" +
                            (trouble_ ? ": " + trouble_->message : ""),
                 .detail = trouble_.value_or(Error{}).detail});
  }
  applier_->report();
  for (const auto& reporter : reporters_) reporter->wait(deadline, hooks_.call.stop);
  {
    const std::lock_guard lock(mutex_);
    open_ = true;
    if (recheck_due_) schedule_recheck();
    if (!news_) return {};
  }
  on_view();
  return {};
}

void Reloader::Impl::end() {
  if (core().forked()) return;
  core().forget_close(closer_);
  measured_ = nullptr;
  source_->end();
  for (const auto& reporter : reporters_) reporter->end();
  {
    const std::lock_guard lock(mutex_);
    core().loop().cancel(timer_);
    open_ = false;
  }
  queue_->close();
}

void Reloader::Impl::wake_open() { news_came_.notify(); }

void Reloader::Impl::on_change() {
  const std::lock_guard lock(mutex_);
  core().loop().cancel(timer_);
  timer_ = core().loop().at(settle_.again(BootClock::now()), weak_call(this, &Impl::refresh));
}

void Reloader::Impl::refresh() {
  {
    const std::lock_guard lock(mutex_);
    core().loop().cancel(timer_);
    settle_.over();
  }
  source_->refresh();
}

void Reloader::Impl::on_view() {
  const std::lock_guard lock(mutex_);
  if (open_) queue_->post(weak_call(this, &Impl::apply));
  news_ = true;
  news_came_.notify();
}

void Reloader::Impl::on_trouble(const Error& error) {
  const std::lock_guard lock(mutex_);
  trouble_ = error;
}

bool Reloader::Impl::is_open() const {
  const std::lock_guard lock(mutex_);
  return open_;
}

void Reloader::Impl::schedule_recheck() {
  if (rechecks()) core().loop().at(after(kRecheckInterval), weak_call(this, &Impl::on_recheck_timer));
}

void Reloader::Impl::on_recheck_timer() {
  const std::lock_guard lock(mutex_);
  if (open_) queue_->post(weak_call(this, &Impl::recheck));
  recheck_due_ = true;
  news_came_.notify();
}

// Needs no response from the cluster, so local failures are also retried during an outage.
std::optional<Status> Reloader::Impl::recheck() {
  schedule_recheck();
  if (!applied_view_) return std::nullopt;
  bool again = false;
  try {
    again = hooks_.recheck && hooks_.recheck();
  } catch (...) {
    core().log_exactly(LogLevel::kWarning, hooks_.prefix + ": recheck threw an exception");
  }
  if (!applier_->refresh_identities().value_or(false) && !again) return std::nullopt;
  return apply_view(*applied_view_, again);
}

std::optional<Status> Reloader::Impl::apply() {
  const ConfigView view = source_->view();
  if (rechecks()) applied_view_ = view;
  return apply_view(view, false);
}

// Runs in open(), and later on the callback thread. Returns nothing if the applier cannot decide yet. Reports last, so
// that a program that crashes in on_change never counts as having applied the release.
std::optional<Status> Reloader::Impl::apply_view(const ConfigView& view, bool again) {
  const auto before = applier_->snapshot();  // null during open()
  const auto content_before = applier_->content();
  const auto choice = applier_->apply(view, again);
  if (!choice) return std::nullopt;
  // Stopping open() may have interrupted `validate`. Reporting that as a rejection would abort a canary.
  if (!before && hooks_.call.stop.stop_requested()) return std::nullopt;
  std::exception_ptr thrown;
  const auto notify = [&](const auto& callback) {
    try {
      if (!before || is_open()) callback();  // an earlier callback may have destroyed the reloader
    } catch (const std::exception& e) {
      thrown = std::make_exception_ptr(std::runtime_error(applier_->mask_secrets(e.what())));
    } catch (...) {
      thrown = std::current_exception();
    }
  };
  for (const Error& why : choice->rejections) notify([&] { rejected(view.revision, why); });
  if (before && hooks_.on_change && applier_->content() != content_before)
    notify([&] { hooks_.on_change(before, applier_->snapshot()); });
  applier_->report();
  if (thrown) std::rethrow_exception(thrown);  // the callback queue logs and counts it
  return choice->accepted;
}

void Reloader::Impl::rejected(Revision revision, const Error& why) {
  core().log(LogLevel::kWarning, "configuration of revision " + std::to_string(number(revision)) +
                                     " is not usable: " + config::without_values(why));
  if (!hooks_.on_rejected) return;
  if (is_open()) {
    hooks_.on_rejected(revision, why);  // apply() runs on the callback thread
  } else {
    queue_->post([call = hooks_.on_rejected, revision, why] { call(revision, why); });
  }
}

Reloader::Reloader(std::shared_ptr<Impl> impl) : impl_(std::move(impl)) {}
Reloader::Reloader(Reloader&&) noexcept = default;
Reloader& Reloader::operator=(Reloader&& other) noexcept {
  if (impl_) impl_->end();
  impl_ = std::move(other.impl_);
  return *this;
}
Reloader::~Reloader() {
  if (impl_) impl_->end();
}

std::shared_ptr<const void> Reloader::snapshot() const { return impl_->applier().snapshot(); }
RunningRelease Reloader::release() const { return impl_->applier().release(); }
std::chrono::milliseconds Reloader::staleness() const { return impl_->staleness(); }
std::string Reloader::instance_id() const { return impl_->instance_id(); }

Result<Reloader> Reloader::open(const Client& client, ReloaderHooks hooks) {
  if (hooks.prefix.empty()) return fail(Code::kInvalidArgument, "ConfigReloader: prefix is not set");
  if (hooks.settle < std::chrono::milliseconds::zero() || hooks.settle > kSettleMax) {
    return fail(Code::kInvalidArgument,
                "ConfigReloader: settle: must be 0 to " + std::to_string(kSettleMax.count()) + " s");
  }
  if (hooks.call.timeout && *hooks.call.timeout <= std::chrono::milliseconds(0)) {
    return fail(Code::kDeadlineExceeded, hooks.prefix + ": the timeout is zero or negative");
  }
  if (auto prepared = prepare_layers(hooks); !prepared) return fail(prepared.error());
  if (hooks.adoption) {
    if (auto valid = check_adoption(*hooks.adoption); !valid) return fail(valid.error());
  }
  const auto& handle = Access::handle(client);
  if (handle->core()->closed()) return fail(handle->core()->why_closed());
  auto impl = make_homebound<Impl>(handle, std::move(hooks));
  if (auto opened = impl->open(); !opened) {
    impl->end();
    return fail(std::move(opened.error()));
  }
  return Reloader(std::move(impl));
}

}  // namespace internal
}  // namespace v1
}  // namespace conclave
