// What the comparison of hashes has shown about this member.
#pragma once

#include <cstdint>

namespace member {

struct Integrity {
  bool diverged = false;   // it differs from the majority and does not serve clients
  bool mismatch = false;   // it differs from a voter, and is not known to be right
  bool comparing = false;  // the first comparison since the start has neither finished nor timed out
  // Where a majority last had the same hash as this member; 0: nowhere since the start.
  uint64_t verified_index = 0;    // incremental hash
  int64_t verified_revision = 0;  // rows
};

}  // namespace member
