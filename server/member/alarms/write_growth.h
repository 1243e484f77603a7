// How much a command can add to the database, as far as that is known without reading the store.
#pragma once

#include <cstdint>
#include <vector>

#include "api/entry.pb.h"
#include "base/bytes.h"
#include "mvcc/mvcc.h"

namespace member {

struct WriteGrowth {
  // Zero for deletes, compactions and the like: they must pass, or a full store could never shrink.
  int64_t bytes = 0;
  // The keys of puts with ignore_value, in any branch, whose values are not counted in `bytes`. Each copies the value
  // that its key has when it is applied.
  std::vector<Bytes> copied_keys = {};
};

WriteGrowth growth_of(const conclavepb::Entry& command, mvcc::Mvcc& data);

}  // namespace member
