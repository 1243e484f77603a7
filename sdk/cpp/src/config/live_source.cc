#include <utility>

#include "config/config_source.h"
#include "runtime/guarded.h"
#include "watch/follower.h"

namespace conclave::inline v1::internal {

namespace {

class LiveSource final : public ConfigSource {
 public:
  LiveSource(std::shared_ptr<Core> core, const std::string& prefix, Hooks hooks) : hooks_(std::move(hooks)) {
    const auto on_list = [this, prefix](const Listing& all) {
      const MutexGuard lock(mutex_);
      live_ = ConfigValues::of(prefix, all.ranges.front());
      live_.resets = all.resets;
      hooks_.on_change();
    };
    const auto on_batch = [this, prefix](const WatchBatch& batch) {
      const MutexGuard lock(mutex_);
      live_.apply(prefix, batch);
      hooks_.on_change();
    };
    keys_ = std::make_shared<Follower>(std::move(core), follow_prefix(prefix),
                                       Follower::Hooks{on_list, on_batch, hooks_.on_trouble});
  }

  void start() override { keys_->start(); }
  void refresh() override { hooks_.on_view(); }
  void end() override { keys_->end(); }
  std::chrono::milliseconds staleness() override { return keys_->staleness(); }
  ConfigView view() override {
    const MutexGuard lock(mutex_);
    return {.layers = {{.live = live_.values}}, .revision = live_.revision, .resets = live_.resets};
  }

 private:
  const Hooks hooks_;
  std::shared_ptr<Follower> keys_;
  AnnotatedMutex mutex_;
  ConfigValues live_ CONCLAVE_GUARDED_BY(mutex_);
};

}  // namespace

std::shared_ptr<ConfigSource> make_live_source(std::shared_ptr<Core> core, const std::string& prefix,
                                               ConfigSource::Hooks hooks) {
  return std::make_shared<LiveSource>(std::move(core), prefix, std::move(hooks));
}

}  // namespace conclave::inline v1::internal
