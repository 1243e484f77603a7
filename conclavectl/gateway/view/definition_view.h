// The watched copy of all definitions.
#pragma once

#include <absl/synchronization/mutex.h>

#include <functional>
#include <memory>
#include <semaphore>
#include <thread>

#include "conclave/informer.h"
#include "gateway/view/catalog.h"
#include "gateway/view/past_holders.h"

namespace gateway {

class DefinitionView {
 public:
  // The first call of `publish` follows the first load, or has an empty table if the gateway may not read definitions.
  using Publish = std::function<void(std::shared_ptr<const DefinitionTable>)>;
  DefinitionView(conclave::Client client, Publish publish);

  conclave::Status sync(const std::stop_token& stop);  // publishes every change that was committed before the call
  const PastHolders& past_holders() const { return past_holders_; }

 private:
  void run(const std::stop_token& stop);
  bool is_denied(const std::stop_token& stop) const;
  void refresh();

  const conclave::Client client_;
  const Publish publish_;
  PastHolders past_holders_;
  std::counting_semaphore<> wakeups_{0};
  absl::Mutex mutex_;
  std::shared_ptr<const DefinitionTable> table_ ABSL_GUARDED_BY(mutex_);
  std::uint64_t resets_ ABSL_GUARDED_BY(mutex_) = 0;
  conclave::Revision settling_ ABSL_GUARDED_BY(mutex_){};  // becomes DefinitionTable::settled at settles_at_
  std::chrono::steady_clock::time_point settles_at_ ABSL_GUARDED_BY(mutex_);
  conclave::Informer<StoredDefinition> source_;
  std::jthread thread_;
};

}  // namespace gateway
