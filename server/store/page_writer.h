// Combines a checkpoint's writes of consecutive database pages, and paces their writeback.
//
// SQLite has no call at the end of a partial checkpoint that may fail, so pages can stay in the buffer after SQLite
// considers them copied. Readers therefore look here first. A sync flushes the buffer, and until then the -wal holds
// the same pages durably.
//
// Threads: read() from any thread; everything else from the thread that runs the checkpoint.
#pragma once

#include <cstdint>
#include <span>

#include "base/bytes.h"
#include "base/disk.h"
#include "base/thread.h"

namespace store {

class PageWriter {
 public:
  static constexpr size_t kBufferBytes = 256 << 10;

  explicit PageWriter(File& file) : file_(file) {}

  // After kResourceExhausted, `page` was not accepted and the earlier pages are still buffered.
  Status write(uint64_t offset, BytesView page) EXCLUDES(mutex_);
  Status flush() EXCLUDES(mutex_);
  // Returns false if the page is not in the buffer.
  bool read(uint64_t offset, std::span<std::byte> page) const EXCLUDES(mutex_);
  uint64_t end() const EXCLUDES(mutex_);  // of the buffered pages; 0 without any

 private:
  struct Range {
    uint64_t begin = UINT64_MAX;
    uint64_t end = 0;
    uint64_t written = 0;  // bytes within it
  };
  Status write_back(uint64_t offset, uint64_t bytes);

  File& file_;
  mutable Mutex mutex_;
  Bytes buffer_ GUARDED_BY(mutex_);
  uint64_t start_ GUARDED_BY(mutex_) = 0;
  Range dirty_;
  Range in_writeback_;
};

}  // namespace store
