// Finds the heaviest clients in a ledger, for the Clients service and for warnings in the log.
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <map>
#include <string>

#include "api/clients.pb.h"
#include "base/thread.h"
#include "base/world.h"
#include "clients/ledger.h"

namespace clients {

inline constexpr size_t kListedPerFigure = 20;
inline constexpr int64_t kWarningWatches = 50'000;
inline constexpr int64_t kWarningCallsPerSecond = 10'000;

// Thread-safe.
class Monitor {
 public:
  // `used_bytes` returns how much of the database quota is in use, on any thread.
  Monitor(const Ledger& ledger, Clock& clock, int64_t quota_bytes, std::function<int64_t()> used_bytes);

  // The response without its header. It may be 100 ms old, which bounds the work that callers can cause.
  conclavepb::ClientListResponse list() EXCLUDES(mutex_);
  // Advances the periods of the recent figures, and logs each kind of warning at most once a minute. Call it about
  // once per second.
  void step() EXCLUDES(mutex_);

 private:
  using Time = std::chrono::nanoseconds;
  void refresh(Time now) REQUIRES(mutex_);

  const Ledger& ledger_;
  Clock& clock_;
  const int64_t quota_bytes_;
  const std::function<int64_t()> used_bytes_;
  Mutex mutex_;
  Time previous_period_start_ GUARDED_BY(mutex_);
  Time period_start_ GUARDED_BY(mutex_);
  Time write_period_start_ GUARDED_BY(mutex_);
  Time fresh_until_ GUARDED_BY(mutex_) = Time::min();
  conclavepb::ClientListResponse list_ GUARDED_BY(mutex_);
  std::map<std::string, Time> quiet_until_ GUARDED_BY(mutex_);  // by kind
};

}  // namespace clients
