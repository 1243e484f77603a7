// Finds the address under which other hosts see this one.
#pragma once

#include <absl/base/thread_annotations.h>
#include <absl/synchronization/mutex.h>

#include <stop_token>
#include <string>
#include <vector>

#include "serve/resolver.h"

namespace serve {

// Remembers one destination, and reads the source address for it from the routing table. Sends nothing to the
// destination. Thread-safe.
class RouteFinder {
 public:
  // Chooses the first host of `urls` whose route has a source address that other hosts can use: not a loopback or IPv6
  // link-local one. Prefers IPv4 if a name has both families. An item is a list of "[SCHEME://]HOST[:PORT]", separated
  // by commas or white space. Waits for the resolver for a few seconds, or until `stop` fires. Returns false if it
  // chose no host and the resolver failed for one, so that a later call may find a route.
  bool choose(const std::vector<std::string>& urls, const std::stop_token& stop = {});

  // This host's current address on the route to the destination. Empty without a destination or route. Does not block.
  std::string source_address() const;

 private:
  Resolver resolver_{8};
  mutable absl::Mutex mutex_;
  std::string destination_ ABSL_GUARDED_BY(mutex_);  // an IP address
};

}  // namespace serve
