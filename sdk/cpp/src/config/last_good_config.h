// The live keys that a ConfigReloader accepted last, in memory and in its cache file. They also show whether a layer
// that has become empty was emptied or lost. For one thread at a time.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "client/calls/kv_tasks.h"
#include "client/core.h"
#include "config/config_offer.h"
#include "config/config_source.h"

namespace conclave::inline v1::internal {

class LastGoodConfig {
 public:
  // The references must outlive this object. `on_read` is called on any thread when a read of the history has ended.
  LastGoodConfig(Core& core, const ReloaderHooks& hooks, std::function<void()> on_read)
      : core_(core), hooks_(hooks), on_read_(std::move(on_read)), layers_(layers_of(hooks)) {}

  void set(const ConfigOffer& offer);  // writes the file unless the offer is from there, or has the same values
  // `running` has a canary. The other layers' releases still count, provided that the keys below it are known to be
  // good.
  void set_below_canaries(const ConfigOffer& live, const ConfigOffer& running);
  Result<ConfigOffer> get() const { return offer_ ? *offer_ : load(); }
  // kNotFound: there is no file. kInvalidArgument: it holds another prefix. kFailedPrecondition: it lacks a layer.
  Result<ConfigOffer> load() const;

  // Starts the reads that check_not_lost() needs for this view, and returns whether they have all ended. It does not
  // wait, because the caller's thread also runs the client's other callbacks. `running` is what the reloader runs.
  bool read_history(const ConfigView& view, const std::optional<ConfigOffer>& running);
  // Fails if the layer has no live keys because the cluster has lost them. read_history() must have returned true.
  Status check_not_lost(const ConfigView& view, std::size_t layer, const std::optional<ConfigOffer>& running) const;

 private:
  // How a layer was last seen.
  struct Former {
    bool has_keys = false;
    Revision revision{};
    bool followed_since = false;  // without a reset of the history
  };

  // Whether the cluster once had a layer's keys, so that a client has deleted them.
  struct HistoryRead {
    enum class State : std::uint8_t { kPending, kFound, kMissing, kFailed };

    Revision revision{};              // that is read
    std::uint64_t resets = 0;         // of the view that started the read
    std::optional<Revision> used_at;  // the last view that it decided; a failed read is repeated for a later one
    std::atomic<State> state{State::kPending};
  };
  enum class Loss : std::uint8_t { kNone, kCertain, kUnlessInHistory };

  bool has_keys(std::size_t layer, const releases::Values& values) const;
  Former former(const ConfigView& view, std::size_t layer, const std::optional<ConfigOffer>& running) const;
  Loss loss_of(const ConfigView& view, std::size_t layer, const std::optional<ConfigOffer>& running) const;
  static Task<void> read_layer(Core& core, std::vector<std::string> layers, std::size_t layer, Limit limit,
                               std::shared_ptr<HistoryRead> read);
  void save(const ConfigOffer& offer) const;

  Core& core_;
  const ReloaderHooks& hooks_;
  const std::function<void()> on_read_;
  const std::vector<std::string> layers_;
  std::vector<std::shared_ptr<HistoryRead>> reads_{layers_.size()};  // by layer
  std::optional<ConfigOffer> offer_;
};

}  // namespace conclave::inline v1::internal
