// The list of one service's instances: from the cluster, or from the last copy on disk until a member answers.
#pragma once

#include <condition_variable>
#include <memory>
#include <mutex>
#include <optional>
#include <string>

#include "client/core.h"
#include "conclave/discovery.h"
#include "discovery/instance_table.h"
#include "discovery/picker.h"
#include "runtime/settle.h"
#include "watch/list_watch.h"

namespace conclave::inline v1::internal {

class DiscoveryCore : public std::enable_shared_from_this<DiscoveryCore> {
 public:
  static constexpr const char* kClosedMessage = "the discovery is closed";
  DiscoveryCore(std::shared_ptr<Core> core, DiscoveryOptions options);

  void start();
  void close(Error why);  // the list stays as it is; what waits gets `why`
  void end_callbacks();

  Status wait_ready(const CallOptions& call);
  std::shared_ptr<const InstanceList> snapshot() const;
  std::chrono::milliseconds staleness() const;
  Result<Picker::Choice> pick(const PickOptions& options);
  const std::shared_ptr<Picker>& picker() const { return picker_; }

 private:
  using Lock = std::unique_lock<std::mutex>;

  std::shared_ptr<ListWatch> watch_records();
  std::shared_ptr<ListWatch> watch_overrides();
  void no_overrides(const Error& error);
  void changed(Lock& lock);
  void publish_at(Lock& lock, TimePoint when);
  void publish(Lock& lock, ViewSource source);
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
  std::shared_ptr<ListWatch> records_;
  std::shared_ptr<ListWatch> overrides_;

  mutable std::mutex mutex_;
  std::condition_variable_any wake_;
  InstanceTable table_;
  Revision revision_{};  // of the records
  bool records_known_ = false;
  bool overrides_known_ = false;
  std::shared_ptr<const InstanceList> list_ = std::make_shared<const InstanceList>();
  std::shared_ptr<const InstanceList> unfiltered_ = list_;  // the cache file does not depend on the filter
  std::uint64_t resets_ = 0;
  Error trouble_{.message = "no member has responded"};
  std::string copy_trouble_;
  std::shared_ptr<void> from_disk_;  // held while the list is a copy from disk
  std::optional<Error> closed_;
  TimePoint published_at_{};
  TimePoint publish_next_ = kNever;
  Loop::TimerId publish_timer_ = 0;
  Settle settle_;
  Loop::TimerId tell_timer_ = 0;
  bool telling_ = false;  // a callback waits, and will see the newest list
  bool saving_ = false;
  TimePoint saved_at_{};
};

}  // namespace conclave::inline v1::internal
