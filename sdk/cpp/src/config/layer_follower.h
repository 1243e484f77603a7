// Follows the layers of a configuration, and usually their release states. Watches only signal that something
// changed. The data comes from one linearizable transaction, so all of it belongs together, and revisions never go
// back.
#pragma once

#include <chrono>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "client/core.h"
#include "config/config_view.h"
#include "runtime/guarded.h"
#include "watch/follower.h"

namespace conclave::inline v1::internal {

// Thread-safe. The members without a mutex belong to the timer thread.
class LayerFollower final : public std::enable_shared_from_this<LayerFollower> {
 public:
  // They must not block or call this object. One may still run while end() returns.
  struct Hooks {
    std::function<void()> on_change;               // the owner calls refresh() when the changes have settled
    std::function<void()> on_view;                 // view() is ready to be applied
    std::function<void(const Error&)> on_trouble;  // the read is retried
  };
  // Whether that layer's canary selects this instance. Null: the instance takes no canaries.
  using Selected = std::function<bool(std::size_t layer, const releases::Selector&)>;

  LayerFollower(std::shared_ptr<Core> core, const std::vector<std::string>& prefixes, bool follows_states,
                Selected selected, Hooks hooks);

  void start();
  void refresh() CONCLAVE_EXCLUDES(mutex_);  // brings the view up to date, then calls on_view
  ConfigView view() CONCLAVE_EXCLUDES(mutex_);
  std::chrono::milliseconds staleness() CONCLAVE_EXCLUDES(mutex_);  // see ConfigReloader::staleness()
  void end();                                                       // must precede destruction

 private:
  using States = std::vector<bool>;  // for each layer, whether a follower reads its state
  struct Layer {
    const std::string prefix;
    const releases::Keys keys{prefix};
    std::string canary_digest = {};
    std::shared_ptr<const Result<releases::Values>> canary = nullptr;
    std::string warning = {};  // the one logged last
  };

  std::shared_ptr<Follower> make_follower(const States& states, bool is_fallback);
  void on_list(const States& states, Listing listing) CONCLAVE_EXCLUDES(mutex_);
  void on_change() CONCLAVE_EXCLUDES(mutex_);
  void on_trouble(bool of_fallback, const Error& error);
  Task<void> find_denied();
  void use_fallback(const States& states) CONCLAVE_EXCLUDES(mutex_);
  void drop_fallback() CONCLAVE_EXCLUDES(mutex_);

  Task<void> publish(States states, Listing listing);
  std::optional<releases::StateRecord> state_in(Layer& layer, const RangeResult& stored);
  // Sets the layer's `canary` to the content of `canary`, as it was at `revision`.
  Task<Status> read_canary(Layer& layer, releases::CanaryRecord canary, Revision revision);
  Limit read_limit() const { return Limit(after(core_->call_timeout()), ended_.get_token()); }
  void retry_later(const Error& error) CONCLAVE_EXCLUDES(mutex_);
  void set_view(ConfigView view) CONCLAVE_EXCLUDES(mutex_);
  void warn_of_denial(Layer& layer);
  void warn_once(Layer& layer, std::string message);

  const std::shared_ptr<Core> core_;
  const Selected selected_;
  const Hooks hooks_;
  States all_states_;                  // set by the constructor
  std::shared_ptr<Follower> primary_;  // of all states; set by start()
  std::stop_source ended_;

  std::vector<Layer> layers_;
  std::optional<std::uint64_t> first_epoch_;
  std::pair<std::uint64_t, Revision> newest_{};  // epoch and revision of the latest listing
  std::uint64_t listings_ = 0;
  std::uint64_t searches_ = 0;  // of find_denied(); a later one, or a complete listing, outdates its result
  Backoff backoff_;

  AnnotatedMutex mutex_;
  std::optional<ConfigView> view_ CONCLAVE_GUARDED_BY(mutex_);
  std::optional<TimePoint> outdated_since_ CONCLAVE_GUARDED_BY(mutex_);  // a listing has not become the view
  bool settling_ CONCLAVE_GUARDED_BY(mutex_) = false;                    // there was a change, and no refresh() since
  bool due_ CONCLAVE_GUARDED_BY(mutex_) = false;                         // there was a refresh(), and no listing since
  std::shared_ptr<Follower> fallback_ CONCLAVE_GUARDED_BY(mutex_);       // without the states that are denied
  States fallback_states_ CONCLAVE_GUARDED_BY(mutex_);
};

}  // namespace conclave::inline v1::internal
