// Writes a growing file back to the disk as it grows. One large sync at the end would delay every other sync on that
// disk, including the Raft log's. Promises nothing about a crash.
#pragma once

#include <cstdint>
#include <utility>

#include "base/disk.h"

namespace snapshot {

class WriteBehind {
 public:
  static constexpr uint64_t kStepBytes = 1 << 20;

  explicit WriteBehind(uint64_t offset = 0) : finished_(offset), started_(offset) {}

  // `end`: the length of the file. Starts one step and waits for the previous one, so the disk works while the caller
  // produces the next.
  Status advance(File& file, uint64_t end) {
    if (end - started_ < kStepBytes) return {};
    const uint64_t previous = std::exchange(finished_, std::exchange(started_, end));
    TRY(file.write_out(finished_, end - finished_, false));
    return previous == finished_ ? Status() : file.write_out(previous, finished_ - previous, true);
  }

 private:
  uint64_t finished_;
  uint64_t started_;
};

}  // namespace snapshot
