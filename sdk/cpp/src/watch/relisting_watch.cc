#include "watch/relisting_watch.h"

#include <algorithm>
#include <utility>

#include "runtime/weak_call.h"
#include "watch/follower.h"
#include "watch/known_keys.h"

namespace conclave::inline v1::internal {

namespace {

// It holds one batch for the reader. The others wait in the follower's watch, whose queue is bounded.
class RelistingWatch final : public WatchReader, public std::enable_shared_from_this<RelistingWatch> {
 public:
  RelistingWatch(std::shared_ptr<Core> core, Revision from)
      : WatchReader(std::move(core)), taken_(Revision{std::max<std::int64_t>(number(from) - 1, 0)}) {}

  void follow(WatchOptions options) {
    options.relist = false;
    follower_ = std::make_shared<Follower>(
        core_, Follower::Options{.ranges = {std::move(options)}, .past = Follower::Past::kListKeys},
        Follower::Hooks{.on_list = weak_call(this, &RelistingWatch::on_list),
                        .on_batch = weak_call(this, &RelistingWatch::on_batch),
                        .on_trouble = weak_call(this, &RelistingWatch::on_trouble),
                        .has_room = [weak = weak_from_this()] {
                          const auto self = weak.lock();
                          return self && self->has_room();
                        }});
  }

  void start() override { follower_->start(); }

  void end(Error why) override {
    follower_->end();
    record_end(std::move(why));
  }

  std::optional<WatchBatch> try_next() override {
    std::optional<WatchBatch> batch;
    {
      const MutexGuard lock(mutex_);
      batch.swap(batch_);
    }
    if (batch) follower_->resume();
    return batch;
  }

  bool has_batch() const override {
    const MutexGuard lock(mutex_);
    return batch_.has_value();
  }

  std::optional<Error> ended() const override {
    const MutexGuard lock(mutex_);
    return batch_ ? std::nullopt : end_;
  }

  bool ready() const override {
    const MutexGuard lock(mutex_);
    return ready_;
  }

  // The watch runs ahead while a batch is on its way here, so its position counts only while nothing is.
  Revision synced() const override {
    const MutexGuard lock(mutex_);
    if (batch_) return batch_->gap ? batch_->gap->after : Revision{number(batch_->revision) - 1};
    const auto watch = follower_->first_watch();
    return watch ? watch->synced_unless_taken_after(taken_) : taken_;
  }

  ResponseHeader header() const override {
    const auto watch = follower_->first_watch();
    const ResponseHeader latest = watch ? watch->header() : ResponseHeader{};
    const MutexGuard lock(mutex_);
    return latest.revision != Revision{} ? latest : header_;
  }

  std::chrono::milliseconds lag() const override {
    const auto watch = follower_->first_watch();
    if (watch && watch->ready()) return watch->lag();
    const MutexGuard lock(mutex_);
    return std::chrono::duration_cast<std::chrono::milliseconds>(BootClock::now() - fresh_at_);
  }

  void request_progress() const override {
    if (const auto watch = follower_->first_watch()) watch->request_progress();
  }

 private:
  void start_after(Revision revision, std::uint64_t epoch) override { follower_->start_after(revision, epoch); }

  // Runs after every change of the follower's watch.
  bool has_room() CONCLAVE_EXCLUDES(mutex_) {
    const auto watch = follower_->first_watch();
    bool became_ready = false;
    bool room = false;
    {
      const MutexGuard lock(mutex_);
      if (watch && watch->ready()) {
        became_ready = !std::exchange(ready_, true);
        if (watch->header().revision != Revision{}) header_ = watch->header();
        fresh_at_ = BootClock::now() - watch->lag();
      }
      room = !batch_ && !end_;
    }
    if (became_ready) notify();
    return room;
  }

  void on_list(Listing listing) CONCLAVE_EXCLUDES(mutex_) {
    {
      const MutexGuard lock(mutex_);
      const bool replaced = std::exchange(resets_, listing.resets) != listing.resets;
      RangeResult& keys = listing.ranges.front();
      keys.revision = taken_ = listing.revision;
      std::vector<Event> difference = known_.replace(keys, replaced);
      if (!listing.gap || end_) return;
      listing.gap->resume = Revision{number(listing.revision) + 1};
      batch_ = {.gap = std::move(listing.gap), .revision = listing.revision, .events = std::move(difference)};
    }
    notify();
  }

  void on_batch(WatchBatch batch) CONCLAVE_EXCLUDES(mutex_) {
    {
      const MutexGuard lock(mutex_);
      known_.apply(batch);
      taken_ = batch.revision;
      batch_ = std::move(batch);
    }
    notify();
  }

  void on_trouble(const Error& error) {
    if (error.outcome != Outcome::kNeverWorks) return;
    record_end(error);
    core_->loop().post([follower = follower_] { follower->end(); });
  }

  void record_end(Error why) CONCLAVE_EXCLUDES(mutex_) {
    {
      const MutexGuard lock(mutex_);
      if (!end_) end_ = std::move(why);
    }
    notify();
  }

  std::shared_ptr<Follower> follower_;  // set by follow()

  mutable AnnotatedMutex mutex_;
  std::optional<WatchBatch> batch_ CONCLAVE_GUARDED_BY(mutex_);
  KnownKeys known_ CONCLAVE_GUARDED_BY(mutex_);
  Revision taken_ CONCLAVE_GUARDED_BY(mutex_);  // from the follower
  std::uint64_t resets_ CONCLAVE_GUARDED_BY(mutex_) = 0;
  std::optional<Error> end_ CONCLAVE_GUARDED_BY(mutex_);
  bool ready_ CONCLAVE_GUARDED_BY(mutex_) = false;
  // These outlast the follower's watches.
  ResponseHeader header_ CONCLAVE_GUARDED_BY(mutex_);
  TimePoint fresh_at_ CONCLAVE_GUARDED_BY(mutex_) = BootClock::now();
};

}  // namespace

std::shared_ptr<WatchReader> make_relisting_watch(const std::shared_ptr<Core>& core, WatchOptions options) {
  auto watch = std::make_shared<RelistingWatch>(core, options.from);
  watch->follow(std::move(options));
  return watch;
}

}  // namespace conclave::inline v1::internal
