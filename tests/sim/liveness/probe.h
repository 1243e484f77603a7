// A client that keeps asking one member for every service, and notices when one of them is overdue.
#pragma once

#include <array>
#include <map>
#include <memory>
#include <string>
#include <string_view>

#include "sim/cluster.h"

namespace sim {

// Must outlive the member, which holds its callbacks.
class Probe {
 public:
  static constexpr std::string_view kPrefix = "probe/";  // of the keys that it writes

  Probe(Cluster& cluster, size_t node);

  // Reads its watch, and sends one more request of each kind without waiting for the earlier ones.
  void poll();
  void close_watch();  // before the member stops
  // The service that is delayed by more than `bound` at this moment; empty if there is none.
  std::string_view overdue(member::Time bound) const;
  // The age of the newest write that its watch has delivered.
  member::Time event_delay() const { return cluster_.clock.monotonic() - served_until_[kEvent]; }

 private:
  enum Service : uint8_t { kWrite, kRead, kEvent, kKeepalive, kExpiry, kServices };

  void served(Service service, member::Time requested_at);
  void read_watch();
  void grant();

  Cluster& cluster_;
  member::Member& member_;
  const std::string key_;
  std::shared_ptr<watch::Stream> watch_;
  std::array<member::Time, kServices> served_until_{};  // when the latest request that succeeded was sent
  std::map<int64_t, member::Time> expiries_;            // of the leases that still exist
  int64_t next_lease_;
};

}  // namespace sim
