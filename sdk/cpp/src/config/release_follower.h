// Follows a prefix together with its release state. Watches only signal that something changed. The data comes from one
// linearizable transaction, so the live keys and the state always belong together, and revisions never go back.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "client/core.h"
#include "config/config_source.h"
#include "runtime/guarded.h"
#include "watch/follower.h"

namespace conclave::inline v1::internal {

// The public functions are thread-safe. Everything else runs on the timer thread.
class ReleaseFollower final : public ConfigSource, public std::enable_shared_from_this<ReleaseFollower> {
 public:
  using Selected = std::function<bool(const releases::Selector&)>;  // whether a canary selects this instance

  ReleaseFollower(std::shared_ptr<Core> core, std::string prefix, Selected selected, Hooks hooks);

  void start() override;
  void refresh() override { both_->refresh(); }
  ConfigView view() override CONCLAVE_EXCLUDES(mutex_);
  std::chrono::milliseconds staleness() override CONCLAVE_EXCLUDES(mutex_);
  void end() override;

 private:
  std::shared_ptr<Follower> make_follower(bool with_state);
  std::shared_ptr<Follower> exchange_fallback(std::shared_ptr<Follower> next) CONCLAVE_EXCLUDES(mutex_);
  void drop_fallback();
  void on_trouble(bool with_state, const Error& error);

  Task<void> publish(Listing listing);
  std::optional<releases::StateRecord> state_in(const Listing& listing);
  // Sets `canary_` to the content of `canary`, as it was at `revision`.
  Task<Status> read_canary(releases::CanaryRecord canary, Revision revision);
  void set_view(ConfigView view) CONCLAVE_EXCLUDES(mutex_);
  void warn_of_denial();
  void warn_once(std::string message);

  const std::shared_ptr<Core> core_;
  const std::string prefix_;
  const releases::Keys keys_;
  const Selected selected_;
  const Hooks hooks_;
  std::shared_ptr<Follower> both_;  // set by start()
  std::stop_source ended_;

  std::optional<std::uint64_t> first_epoch_;
  std::pair<std::uint64_t, Revision> newest_{};  // epoch and revision of the latest listing
  std::uint64_t listings_ = 0;
  std::string canary_digest_;
  std::shared_ptr<const Result<releases::Values>> canary_;
  Backoff backoff_;
  std::string warning_;  // the one logged last

  AnnotatedMutex mutex_;
  std::optional<ConfigView> view_ CONCLAVE_GUARDED_BY(mutex_);
  std::shared_ptr<Follower> fallback_ CONCLAVE_GUARDED_BY(mutex_);  // of the live keys, while the state is denied
};

}  // namespace conclave::inline v1::internal
