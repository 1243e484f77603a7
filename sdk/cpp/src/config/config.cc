// ConfigReloader without its type: the newest set is built and validated on a callback thread, and swapped in as a
// whole or not at all.
#include "conclave/config.h"

#include <array>
#include <atomic>
#include <condition_variable>
#include <cstddef>
#include <exception>
#include <map>
#include <mutex>
#include <optional>
#include <utility>
#include <vector>

#include "client/core.h"
#include "config/adoption.h"
#include "config/config_values.h"
#include "config/set_content.h"
#include "config/text.h"
#include "runtime/callbacks.h"
#include "runtime/settle.h"
#include "watch/list_watch.h"

namespace conclave {
inline namespace v1 {
namespace internal {
class Reloader::Impl : public std::enable_shared_from_this<Impl> {
 public:
  Impl(std::shared_ptr<Handle> handle, ReloaderHooks hooks)
      : handle_(std::move(handle)),
        hooks_(std::move(hooks)),
        queue_(core().callback_queue("configuration " + hooks_.prefix)),
        settle_(hooks_.adoption ? std::chrono::milliseconds(0) : hooks_.settle) {}  // Adoption debounces by itself

  Status open();
  void end();
  std::shared_ptr<const void> snapshot() const {
    std::unique_lock lock(mutex_, std::defer_lock);
    if (!core().forked()) lock.lock();
    return sets_[current_];
  }
  const Adoption* adoption() const { return adoption_.get(); }

 private:
  Core& core() const { return *handle_->core(); }
  void start();
  void start_adoption(const AdoptionOptions& options);
  std::optional<Status> build_first(const std::optional<ConfigValues>& state);
  void news(std::unique_lock<std::mutex>& lock);
  void arm(std::unique_lock<std::mutex>& lock);
  void take_over();
  std::optional<Adoption::Choice> choose_release();
  void take_over_release();
  bool is_open() const;
  Result<std::shared_ptr<const void>> call_build(const ConfigSet& set, ViewSource source, std::uint64_t resets) const;
  void warn_of_unread(const ConfigSet& set);
  Status build(const ConfigValues& state, ViewSource source);
  Status install(const ConfigValues& state, ViewSource source);
  void save(const ConfigValues& state);
  Status from_disk();
  void rejected(Revision revision, const Error& why);

  const std::shared_ptr<Handle> handle_;
  const ReloaderHooks hooks_;
  const std::unique_ptr<CallbackQueue> queue_;
  std::shared_ptr<ListWatch> list_watch_;
  std::shared_ptr<Adoption> adoption_;  // replaces list_watch_ and newest_

  mutable std::mutex mutex_;
  std::condition_variable_any news_came_;
  bool news_ = false;
  bool open_ = false;
  std::optional<ConfigValues> newest_;  // as the server has it
  std::optional<Error> trouble_;        // why there is nothing newer
  // The set in force, and a place for the next one: a forked child has a whole one, whenever it was made.
  std::array<std::shared_ptr<const void>, 2> sets_;
  std::atomic<std::size_t> current_{0};
  std::map<std::string, std::string, std::less<>> values_;                   // of the set in force
  std::uint64_t resets_ = 0;                                                 // of that
  bool on_disk_only_ = false;                                                // that is from disk
  std::optional<std::map<std::string, std::string, std::less<>>> rejected_;  // by the last build of the server's set
  std::vector<std::string> unread_;  // as last logged; only build() uses it, and builds never overlap
  Settle settle_;
  Loop::TimerId timer_ = 0;
  std::shared_ptr<void> from_disk_;  // held while it is
};

void Reloader::Impl::start_adoption(const AdoptionOptions& options) {
  const auto weak = weak_from_this();
  Adoption::Signals signals;
  signals.on_news = [weak] {
    const auto self = weak.lock();
    if (!self) return;
    std::unique_lock lock(self->mutex_);
    self->news(lock);
  };
  signals.on_trouble = [weak](const Error& error) {
    const auto self = weak.lock();
    if (!self) return;
    const std::lock_guard lock(self->mutex_);
    self->trouble_ = error;
  };
  adoption_ = std::make_shared<Adoption>(handle_->core(), hooks_, options);
  adoption_->start(std::move(signals));
}

void Reloader::Impl::start() {
  if (hooks_.adoption) return start_adoption(*hooks_.adoption);
  const auto weak = weak_from_this();
  ListWatch::Hooks hooks;
  hooks.on_list = [weak](const RangeResult& all, std::uint64_t resets) {
    const auto self = weak.lock();
    if (!self) return;
    std::unique_lock lock(self->mutex_);
    self->newest_ = ConfigValues::of(self->hooks_.prefix, all);
    self->newest_->resets = resets;
    self->news(lock);
  };
  hooks.on_batch = [weak](const WatchBatch& batch) {
    const auto self = weak.lock();
    if (!self) return;
    std::unique_lock lock(self->mutex_);
    self->newest_->apply(self->hooks_.prefix, batch);
    self->news(lock);
  };
  hooks.on_trouble = [weak](const Error& error) {
    const auto self = weak.lock();
    if (!self) return;
    const std::lock_guard lock(self->mutex_);
    self->trouble_ = error;
  };
  list_watch_ = std::make_shared<ListWatch>(handle_->core(), hooks_.prefix, std::move(hooks));
  list_watch_->start();
}

// Builds in the caller's thread until there is a valid set.
Status Reloader::Impl::open() {
  start();
  const TimePoint now = BootClock::now();
  const TimePoint deadline = deadline_of(hooks_.call, core().call_timeout());
  // Disk copies are used when no member gave a good set within half of the time.
  const bool has_file = !hooks_.cache_file.empty();
  TimePoint until = has_file && deadline != kNever ? now + (deadline - now) / 2 : deadline;
  std::optional<Error> why;
  while (true) {
    bool has_news = false;
    std::optional<ConfigValues> state;
    {
      std::unique_lock lock(mutex_);
      const auto came = [this] { return news_; };
      if (until == kNever) {
        news_came_.wait(lock, hooks_.call.stop, came);
      } else {
        news_came_.wait_for(lock, hooks_.call.stop, until - BootClock::now(), came);
      }
      has_news = std::exchange(news_, false);
      if (has_news) state = newest_;
    }
    if (hooks_.call.stop.stop_requested()) return fail(Code::kCancelled, hooks_.prefix + ": cancelled");
    if (has_news) {
      const std::optional<Status> built = build_first(state);
      if (!built) continue;
      if (*built) break;
      why = built->error();
      if (!has_file) continue;
      until = BootClock::now();  // the server's set is no good: the copy need not wait
      if (from_disk()) break;
      until = deadline;
      continue;
    }
    if (until < deadline) {
      if (from_disk()) break;
      until = deadline;
      continue;
    }
    if (why) return fail(std::move(*why));
    const std::lock_guard lock(mutex_);
    return fail(Code::kDeadlineExceeded, hooks_.prefix + ": timed out waiting for the configuration" +
                                             (trouble_ ? ": " + trouble_->message : std::string()));
  }
  if (adoption_) {
    adoption_->report();
    adoption_->wait_for_report(deadline, hooks_.call.stop);
  }
  std::unique_lock lock(mutex_);
  open_ = true;
  if (news_) arm(lock);
  return {};
}

// One attempt of open(). `state` is unset with adoption, and so is the result if that cannot decide yet.
std::optional<Status> Reloader::Impl::build_first(const std::optional<ConfigValues>& state) {
  if (state) {
    Status built = build(*state, ViewSource::kServer);
    if (!built) rejected(state->revision, built.error());
    return built;
  }
  const auto choice = choose_release();
  if (!choice) return std::nullopt;
  for (const Error& why : choice->rejections) rejected(choice->revision, why);
  adoption_->report();
  return choice->accepted;
}

Status Reloader::Impl::from_disk() {
  if (hooks_.cache_file.empty()) return fail(Code::kNotFound, "cache_file is not set");
  const auto state = read_config(hooks_.cache_file, hooks_.prefix);
  if (!state) {
    if (state.error().code != Code::kNotFound) core().log(LogLevel::kWarning, state.error().message);
    return fail(state.error());
  }
  Status built = build(*state, ViewSource::kDisk);
  if (built && adoption_) adoption_->running_from_disk(*state);
  return built;
}

void Reloader::Impl::end() {
  if (core().forked()) return;
  if (list_watch_) list_watch_->end();
  if (adoption_) adoption_->end();
  {
    const std::lock_guard lock(mutex_);
    if (timer_ != 0) core().loop().cancel(std::exchange(timer_, 0));
    open_ = false;
  }
  queue_->close();
}

void Reloader::Impl::news(std::unique_lock<std::mutex>& lock) {
  news_ = true;
  if (open_) {
    arm(lock);
  } else {
    news_came_.notify_all();
  }
}

void Reloader::Impl::arm(std::unique_lock<std::mutex>& lock) {
  if (timer_ != 0) core().loop().cancel(timer_);
  timer_ = core().loop().at(settle_.again(BootClock::now()), [weak = weak_from_this()] {
    const auto self = weak.lock();
    if (!self) return;
    {
      const std::lock_guard inner(self->mutex_);
      self->timer_ = 0;
      self->settle_.over();
    }
    self->queue_->post([weak] {
      if (const auto again = weak.lock()) again->take_over();
    });
  });
  (void)lock;
}

bool Reloader::Impl::is_open() const {
  const std::lock_guard lock(mutex_);
  return open_;
}

std::optional<Adoption::Choice> Reloader::Impl::choose_release() {
  return adoption_->choose(
      {.install = [this](const ConfigValues& state, ViewSource source) { return install(state, source); },
       .save = [this](const ConfigValues& state) { save(state); },
       .load = [this] { return read_config(hooks_.cache_file, hooks_.prefix); }});
}

// Reports last, so that a program that crashes in on_change never counts as having applied the release.
void Reloader::Impl::take_over_release() {
  const auto content = [this] {
    const std::lock_guard lock(mutex_);
    return std::pair(values_, resets_);
  };
  const auto before = snapshot();
  const auto content_before = content();
  const auto choice = choose_release();
  if (!choice) return;
  std::exception_ptr thrown;
  const auto notify = [&](const auto& callback) {
    try {
      if (is_open()) callback();  // an earlier callback may have destroyed the reloader
    } catch (...) {
      thrown = std::current_exception();
    }
  };
  for (const Error& why : choice->rejections) notify([&] { rejected(choice->revision, why); });
  if (hooks_.on_change && content() != content_before) notify([&] { hooks_.on_change(before, snapshot()); });
  adoption_->report();
  if (thrown) std::rethrow_exception(thrown);  // the callback queue logs and counts it
}

void Reloader::Impl::take_over() {
  if (adoption_) return take_over_release();
  std::optional<ConfigValues> state;
  std::shared_ptr<const void> before;
  bool same = false;
  {
    const std::lock_guard lock(mutex_);
    state = newest_;
    if (!state) return;
    news_ = false;
    before = sets_[current_];
    same = state->values == values_ && state->resets == resets_;
    // A list that was read again comes with a newer revision and may say nothing new.
    if (state->values == rejected_) return;
    if (same && !on_disk_only_) {
      rejected_.reset();
      return;
    }
  }
  if (auto built = build(*state, ViewSource::kServer); !built) return rejected(state->revision, built.error());
  if (!same && hooks_.on_change) hooks_.on_change(before, snapshot());
}

// The user's code: an exception means no.
Result<std::shared_ptr<const void>> Reloader::Impl::call_build(const ConfigSet& set, ViewSource source,
                                                               std::uint64_t resets) const {
  try {
    return hooks_.build(set, source, resets);
  } catch (const std::exception& e) {
    return fail(Code::kInvalidArgument, std::string("bind or validate threw: ") + e.what());
  } catch (...) {
    return fail(Code::kInvalidArgument, "bind or validate threw");
  }
}

void Reloader::Impl::warn_of_unread(const ConfigSet& set) {
  std::vector<std::string> unread = set.unread();
  if (unread == unread_) return;
  unread_ = std::move(unread);
  if (unread_.empty()) return;
  std::string names;
  for (const std::string& name : unread_) names += (names.empty() ? "" : "; ") + name;
  core().log(LogLevel::kWarning,
             "configuration " + config::quote(hooks_.prefix) + " has keys that no field reads: " + names);
}

Status Reloader::Impl::build(const ConfigValues& state, ViewSource source) {
  Status installed = install(state, source);
  if (installed && source == ViewSource::kServer) save(state);
  return installed;
}

Status Reloader::Impl::install(const ConfigValues& state, ViewSource source) {
  if (state.values.empty() && source == ViewSource::kServer) {
    core().log(LogLevel::kWarning, "configuration: there are no keys below the prefix " + config::quote(hooks_.prefix) +
                                       "; check its spelling, including a leading \"/\"");
  }
  const ConfigSet set = config::set_below(hooks_.prefix, state.values, state.revision);
  auto built = call_build(set, source, state.resets);
  if (source == ViewSource::kServer) {
    const std::lock_guard lock(mutex_);
    rejected_.reset();
    if (!built) rejected_ = state.values;
  }
  if (!built) {
    Error why = std::move(built.error());
    why.message = hooks_.prefix + (config::is_alphanumeric(hooks_.prefix.back()) ? ": " : "") + why.message;
    return fail(std::move(why));
  }
  warn_of_unread(set);
  {
    const std::lock_guard lock(mutex_);
    const std::size_t next = 1 - current_;
    sets_[next] = std::move(*built);
    sets_[current_.exchange(next)] = nullptr;
    values_ = state.values;
    resets_ = state.resets;
    on_disk_only_ = source == ViewSource::kDisk;
    from_disk_ = on_disk_only_ ? core().connection().serving_from_cache() : nullptr;
  }
  return {};
}

void Reloader::Impl::save(const ConfigValues& state) {
  if (hooks_.cache_file.empty()) return;
  if (auto written = write_config(hooks_.cache_file, hooks_.prefix, state); !written) {
    core().log(LogLevel::kWarning, "cannot write the configuration cache file: " + written.error().message);
  }
}

void Reloader::Impl::rejected(Revision revision, const Error& why) {
  core().log(LogLevel::kWarning,
             "configuration of revision " + std::to_string(number(revision)) + " is not usable: " + why.message);
  if (!hooks_.on_rejected) return;
  if (is_open()) {
    hooks_.on_rejected(revision, why);  // take_over() runs on the callback thread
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

std::shared_ptr<const void> Reloader::snapshot() const { return impl_->snapshot(); }
RunningRelease Reloader::release() const { return impl_->adoption() ? impl_->adoption()->release() : RunningRelease{}; }
std::string Reloader::instance_id() const { return impl_->adoption() ? impl_->adoption()->instance_id() : ""; }

Result<Reloader> Reloader::open(const Client& client, ReloaderHooks hooks) {
  if (hooks.prefix.empty()) return fail(Code::kInvalidArgument, "ConfigReloader: prefix is not set");
  if (hooks.settle < std::chrono::milliseconds::zero() || hooks.settle > kSettleMax) {
    return fail(Code::kInvalidArgument,
                "ConfigReloader: settle: must be 0 to " + std::to_string(kSettleMax.count()) + " s");
  }
  if (hooks.call.timeout && *hooks.call.timeout <= std::chrono::milliseconds(0)) {
    return fail(Code::kDeadlineExceeded, hooks.prefix + ": the timeout is zero or negative");
  }
  if (hooks.adoption) {
    if (auto prepared = prepare_adoption(hooks.prefix, *hooks.adoption); !prepared) return fail(prepared.error());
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
