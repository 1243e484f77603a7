// Which keys a watch knows of, so that what happened in a gap can be told as a difference.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "conclave/kv.h"
#include "conclave/watch.h"

namespace conclave::inline v1::internal {

class KnownKeys {
 public:
  void apply(const WatchBatch& batch);
  // The range as it is now; what is different from what was known comes back as synthetic events, by key. `replaced`:
  // the history is another one, so that equal revisions mean nothing and every key is told.
  std::vector<Event> replace(const RangeResult& now, bool replaced);

 private:
  std::map<std::string, Revision, std::less<>> changed_;  // the last change of each key
};

}  // namespace conclave::inline v1::internal
