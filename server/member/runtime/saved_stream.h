// A snapshot that one reader is saving. Dropping the last reference abandons it.
#pragma once

#include <cstdint>
#include <memory>

#include "member/runtime/stage.h"

namespace member {

struct SavedStream {
  uint64_t id = 0;
  uint64_t bytes = 0;  // of all its pieces
  Time began{};
};
using SavedStreamPtr = std::shared_ptr<const SavedStream>;

}  // namespace member
