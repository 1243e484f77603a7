// Combines SQLite's writes to the -wal. SQLite writes each frame's header and page separately, which would take two
// system calls per page.
//
// Frames are buffered until the commit frame is complete, so a failed write still fails its transaction and other
// connections never look for a frame that is only in the buffer. Used by one thread at a time.
#pragma once

#include <cstdint>
#include <functional>
#include <utility>

#include "base/bytes.h"

namespace store {

class FrameWriter {
 public:
  static constexpr size_t kBufferBytes = 256 << 10;

  // Writes to the file. It returns an SQLite result code, as do all methods.
  using Sink = std::function<int(uint64_t offset, BytesView bytes)>;
  explicit FrameWriter(Sink sink) : sink_(std::move(sink)) {}

  // After an error, SQLite rolls the transaction back and the buffered frames are discarded.
  int write(uint64_t offset, BytesView bytes);
  // Writes the buffered frames if any of them lies in [begin, end). They stay buffered after an error.
  int flush(uint64_t begin = 0, uint64_t end = UINT64_MAX);

 private:
  int flush_or_discard();

  Sink sink_;
  Bytes buffer_;
  uint64_t start_ = 0;          // file offset of the buffer
  bool commits_ = false;        // the last buffered header is that of a commit frame
  uint64_t committed_end_ = 0;  // file offset after the last commit frame
};

}  // namespace store
