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

// Thread-safe. The members without a mutex belong to the timer thread.
class ReleaseFollower final : public ConfigSource, public std::enable_shared_from_this<ReleaseFollower> {
 public:
  using Selected = std::function<bool(const releases::Selector&)>;  // whether a canary selects this instance

  ReleaseFollower(std::shared_ptr<Core> core, std::string prefix, Selected selected, Hooks hooks);

  void start() override;
  void refresh() override CONCLAVE_EXCLUDES(mutex_);
  ConfigView view() override CONCLAVE_EXCLUDES(mutex_);
  std::chrono::milliseconds staleness() override CONCLAVE_EXCLUDES(mutex_);
  void end() override;

 private:
  std::shared_ptr<Follower> make_follower(bool with_state);
  void on_list(Listing listing) CONCLAVE_EXCLUDES(mutex_);
  void on_change() CONCLAVE_EXCLUDES(mutex_);
  void use_fallback() CONCLAVE_EXCLUDES(mutex_);
  void drop_fallback() CONCLAVE_EXCLUDES(mutex_);
  void on_trouble(bool with_state, const Error& error);

  Task<void> publish(Listing listing);
  std::optional<releases::StateRecord> state_in(const Listing& listing);
  // Sets `canary_` to the content of `canary`, as it was at `revision`.
  Task<Status> read_canary(releases::CanaryRecord canary, Revision revision);
  void retry_later(const Error& error) CONCLAVE_EXCLUDES(mutex_);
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
  std::optional<TimePoint> outdated_since_ CONCLAVE_GUARDED_BY(mutex_);  // a listing has not become the view
  bool settling_ CONCLAVE_GUARDED_BY(mutex_) = false;                    // there was a change, and no refresh() since
  bool due_ CONCLAVE_GUARDED_BY(mutex_) = false;                         // there was a refresh(), and no listing since
  std::shared_ptr<Follower> fallback_ CONCLAVE_GUARDED_BY(mutex_);       // of the live keys, while the state is denied
};

}  // namespace conclave::inline v1::internal
