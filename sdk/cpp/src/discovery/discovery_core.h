// The list of one service's instances: from the cluster, or from the last copy on disk until a member answers.
#pragma once

#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <tuple>

#include "client/core.h"
#include "conclave/discovery.h"
#include "discovery/instance_table.h"
#include "discovery/picker.h"
#include "discovery/registry_feed.h"
#include "runtime/settle.h"

namespace conclave::inline v1::internal {

class DiscoveryCore final : public RegistrySink, public std::enable_shared_from_this<DiscoveryCore> {
 public:
  static constexpr const char* kClosedMessage = "the discovery is closed";
  static constexpr std::tuple kCallbacks{&DiscoveryOptions::on_change};
  DiscoveryCore(std::shared_ptr<Core> core, DiscoveryOptions options);

  void start();
  void close(Error why);  // the list stays as it is; what waits gets `why`
  void end_callbacks();

  Task<Status> wait_ready(Limit limit);
  std::shared_ptr<const InstanceList> snapshot() const;
  std::chrono::milliseconds staleness() const;
  Result<Picker::Choice> pick(const PickOptions& options);
  const std::shared_ptr<Picker>& picker() const { return picker_; }

 private:
  using Lock = std::unique_lock<std::mutex>;

  void measure(Readings& readings) const;
  void on_outage(const Outage& outage) override;
  void on_list(RegistryKeys keys, std::vector<KeyValue> all) override;
  void on_events(RegistryKeys keys, const std::vector<Event>& events) override;
  void on_overrides_denied() override;
  Publication on_publish(Revision revision, std::uint64_t resets) override;
  void publish(Lock& lock, InstanceList list);
  void tell_soon(Lock& lock);
  void tell();
  std::string why_no_pick(const InstanceFilter& filter) const;
  void load();
  void save_soon();
  void save();

  const std::shared_ptr<Core> core_;
  const DiscoveryOptions options_;
  const std::shared_ptr<Picker> picker_;
  const std::unique_ptr<CallbackQueue> callbacks_;
  const std::unique_ptr<CallbackQueue> disk_;  // saves wait for no callback of the user's
  const std::shared_ptr<RegistryFeed> feed_;
  std::shared_ptr<void> measured_;  // set by start()

  mutable std::mutex mutex_;
  Condition changed_;
  InstanceTable table_;
  bool records_known_ = false;
  std::shared_ptr<const InstanceList> list_ = std::make_shared<const InstanceList>();
  std::shared_ptr<const InstanceList> unfiltered_ = list_;  // the cache file does not depend on the filter
  std::string copy_trouble_;
  std::shared_ptr<void> from_disk_;  // held while the list is a copy from disk
  std::optional<Error> closed_;
  Settle settle_;
  Loop::TimerId tell_timer_ = 0;
  bool telling_ = false;  // a callback waits, and will see the newest list
  bool saving_ = false;
  TimePoint saved_at_{};
};

}  // namespace conclave::inline v1::internal
