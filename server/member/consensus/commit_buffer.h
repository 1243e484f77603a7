// Committed entries on their way to the apply stage. Every store transaction has a fixed cost, so a busy member on
// which nothing waits for the entries passes writes of keys on in fewer, larger batches. Raft loop only.
#pragma once

#include <chrono>
#include <cstddef>
#include <vector>

#include "base/entry.h"
#include "member/runtime/stage.h"

namespace member {

class CommitBuffer {
 public:
  static constexpr Time kDelayMax = std::chrono::milliseconds(10);
  static constexpr size_t kBytesMax = 256 << 10;
  // Entries are delayed only after a window with this many. The followers of a quiet cluster thus stay current.
  static constexpr Time kWindow = std::chrono::milliseconds(100);
  static constexpr size_t kBusyEntries = 50;

  void add(std::vector<LogEntry> committed, Time now);
  bool empty() const { return entries_.empty(); }
  // When to call take() even if nothing waits: kNow for any entry other than a put, delete or transaction.
  Time due() const;
  std::vector<LogEntry> take(Time now);

 private:
  std::vector<LogEntry> entries_;
  size_t bytes_ = 0;
  bool urgent_ = false;
  Time taken_at_{};
  Time window_end_{};
  size_t window_entries_ = 0;
  bool busy_ = false;
};

}  // namespace member
