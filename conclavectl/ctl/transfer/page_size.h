// The API limits a page only by its number of keys. This adapts that number to the size of the keys and values.
#pragma once

#include <cstdint>
#include <functional>

#include "conclave/kv.h"
#include "conclave/result.h"

namespace ctl {

class PageSize {
 public:
  using Read = std::function<conclave::Result<conclave::RangeResult>(std::int64_t limit)>;

  // Returns the page that `read` returns. After an error that a large page can cause, repeats it with fewer keys.
  conclave::Result<conclave::RangeResult> read_page(const Read& read);

 private:
  std::int64_t limit_ = 1;
};

}  // namespace ctl
