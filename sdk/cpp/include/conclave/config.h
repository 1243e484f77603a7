// Configuration from the cluster: bound to a type, validated before it is used, reloaded as one consistent set.
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "conclave/call.h"
#include "conclave/client.h"
#include "conclave/discovery.h"
#include "conclave/document.h"
#include "conclave/fields.h"
#include "conclave/result.h"
#include "conclave/types.h"

namespace conclave {
inline namespace v1 {

template <class T>
struct ConfigSnapshot {
  T value = {};
  Revision revision{};
  ViewSource source = ViewSource::kNone;
  // How often since the first list the history was replaced: by a cluster restored from older data, or another one.
  // Only then `revision` goes back.
  std::uint64_t resets = 0;
};

// How a reloader reports which release it runs, or why it rejected one, and takes part in canaries.
struct AdoptionOptions {
  // Unique among the prefix's instances; percentage canaries select by it. If a later instance reports under the same
  // ID, this one logs a warning and continues with a random suffix. Empty: <host>-<pid>-<8 hex digits>, and closing the
  // reloader does not fail a publisher's wait.
  std::string id = {};
  std::map<std::string, std::string> labels = {};  // for canaries that select by label
  std::chrono::seconds ttl{10};                    // how long the report outlives a crash; 1 s to 1 day
};

struct RunningRelease {
  // Zero if unknown: there is no release, the release data is unreadable, or the values come from the cache file.
  std::int64_t number = 0;
  bool canary = false;  // the values are those of a canary, not the live keys
  bool drift = false;   // the live keys were changed directly since that release
  friend bool operator==(const RunningRelease&, const RunningRelease&) = default;
};

namespace internal {

// What the reloader does without knowing the type: the value travels as a shared_ptr<const void> to a
// ConfigSnapshot<T>.
struct ReloaderHooks {
  std::string prefix;
  std::string cache_file;
  std::function<Result<std::shared_ptr<const void>>(const ConfigSet&, ViewSource, std::uint64_t resets)> build;
  std::function<void(const std::shared_ptr<const void>& before, const std::shared_ptr<const void>& now)> on_change;
  std::function<void(Revision, const Error&)> on_rejected;
  CallOptions call;
  std::chrono::milliseconds settle{0};
  std::optional<AdoptionOptions> adoption = std::nullopt;
  bool allow_empty = false;
  std::function<bool()> recheck = nullptr;
  std::vector<std::string> inherits = {};
  std::string identity_file = {};
  bool start_from_cache = true;
};

class [[nodiscard]] Reloader {
 public:
  static Result<Reloader> open(const Client& client, ReloaderHooks hooks);
  Reloader(Reloader&&) noexcept;
  Reloader& operator=(Reloader&&) noexcept;
  ~Reloader();
  std::shared_ptr<const void> snapshot() const;
  std::chrono::milliseconds staleness() const;
  RunningRelease release() const;
  std::string instance_id() const;

 private:
  friend struct Access;
  class Impl;
  explicit Reloader(std::shared_ptr<Impl> impl);
  std::shared_ptr<Impl> impl_;
};

}  // namespace internal

template <class T>
struct ConfigOptions {
  std::string prefix = {};                                    // "config/orders/"; the final slash is optional
  std::function<Result<T>(const ConfigSet&)> bind = nullptr;  // Fields<T> is one
  std::function<Status(const T&)> validate = nullptr;         // may be left out
  // The last good set (in a folder that exists), for a start without any member. That it cannot be written is only
  // logged (ClientOptions::log).
  std::string cache_file = {};
  // On a callback thread, when a value has changed or the history was replaced; conflated: a slow one sees the newest.
  std::function<void(const std::shared_ptr<const ConfigSnapshot<T>>& before,
                     const std::shared_ptr<const ConfigSnapshot<T>>& now)>
      on_change = nullptr;
  std::function<void(Revision, const Error& why)> on_rejected = nullptr;  // once for each set; the old values stay
  CallOptions call = {};                                                  // of open
  std::chrono::milliseconds settle{100};  // changes are taken over together after so much quiet, at most ten times that
  // Without the permission to report, the reloader logs one warning and follows the live keys. std::nullopt: it follows
  // only those and writes nothing, so publishers do not learn whether it accepts a release.
  std::optional<AdoptionOptions> adoption = AdoptionOptions{};
  // Whether a layer whose keys are all deleted or lost may replace the values in use or in `cache_file`.
  bool allow_empty = false;
  // For a `bind` that depends on local state. Called about once a second from the first set on, also during open(), and
  // never concurrently with `bind`. If it returns true, the newest set is bound and validated again, unless it was
  // rejected with a code other than kUnavailable. Binding the active set again does not call on_change.
  std::function<bool()> recheck = nullptr;
  // Up to 16 further prefixes, the layers below `prefix`. Later ones win, and `prefix` wins over all; merge_layers() in
  // conclave/config_layers.h has the rules. A snapshot has all layers at one revision. The instance also reports to
  // each of them, as ID@PREFIX.
  std::vector<std::string> inherits = {};
  // A file of age-keygen. Each key NAME.age is then decrypted and laid over NAME. open() fails if the file is unusable.
  // It is read again every second, and a set that its previous keys could not open is then tried again.
  // Without it, a set with an encrypted key is rejected.
  std::string identity_file = {};
  // False: open() waits for the cluster, and uses `cache_file` only to recognize a layer that has become empty.
  bool start_from_cache = true;
};

template <class T>
class [[nodiscard]] ConfigReloader {
 public:
  using Snapshot = ConfigSnapshot<T>;

  // Waits for a valid set, from the server or from disk; without one there is no object.
  static Result<ConfigReloader> open(const Client& client, ConfigOptions<T> options) {
    internal::ReloaderHooks hooks{.prefix = std::move(options.prefix),
                                  .cache_file = std::move(options.cache_file),
                                  .build = nullptr,
                                  .on_change = nullptr,
                                  .on_rejected = std::move(options.on_rejected),
                                  .call = std::move(options.call),
                                  .settle = options.settle,
                                  .adoption = std::move(options.adoption),
                                  .allow_empty = options.allow_empty,
                                  .recheck = std::move(options.recheck),
                                  .inherits = std::move(options.inherits),
                                  .identity_file = std::move(options.identity_file),
                                  .start_from_cache = options.start_from_cache};
    if (!options.bind) return fail(Code::kInvalidArgument, "ConfigReloader: bind is not set");
    hooks.build = [bind = std::move(options.bind), validate = std::move(options.validate)](
                      const ConfigSet& set, ViewSource source,
                      std::uint64_t resets) -> Result<std::shared_ptr<const void>> {
      auto value = bind(set);
      if (!value) return fail(std::move(value.error()));
      if (validate) {
        if (auto valid = validate(*value); !valid) return fail(std::move(valid.error()));
      }
      return std::shared_ptr<const void>(
          std::make_shared<const Snapshot>(Snapshot{std::move(*value), set.revision(), source, resets}));
    };
    if (options.on_change) {
      hooks.on_change = [call = std::move(options.on_change)](const auto& before, const auto& now) {
        call(std::static_pointer_cast<const Snapshot>(before), std::static_pointer_cast<const Snapshot>(now));
      };
    }
    auto reloader = internal::Reloader::open(client, std::move(hooks));
    if (!reloader) return fail(std::move(reloader.error()));
    return ConfigReloader(std::move(*reloader));
  }

  // One consistent revision, never null, never older than the one before; hold it as long as you like.
  std::shared_ptr<const Snapshot> snapshot() const {
    return std::static_pointer_cast<const Snapshot>(reloader_.snapshot());
  }

  // How long the reloader has been unable to follow the cluster, as Discovery::staleness(). A set that was received and
  // rejected does not count; on_rejected reports it.
  std::chrono::milliseconds staleness() const { return reloader_.staleness(); }

  // The release of `prefix` in the current snapshot; it is updated before on_change runs. All zero without `adoption`.
  RunningRelease release() const { return reloader_.release(); }
  // The ID under which this reloader reports. Empty without `adoption`.
  std::string instance_id() const { return reloader_.instance_id(); }

 private:
  explicit ConfigReloader(internal::Reloader reloader) : reloader_(std::move(reloader)) {}
  internal::Reloader reloader_;
};

}  // namespace v1
}  // namespace conclave
