#include "store/frame_writer.h"

#include <sqlite3.h>

#include "store/format.h"

namespace store {

int FrameWriter::write(uint64_t offset, BytesView bytes) {
  constexpr size_t kCommitSizeOffset = 4;  // in a frame header: the database size, or 0 unless the frame commits
  const bool contiguous = !buffer_.empty() && offset == start_ + buffer_.size();
  // SQLite rewrites the headers of a transaction after its commit frame if it has overwritten one of its pages.
  const bool new_header = bytes.size() == kFrameHeaderBytes && offset >= committed_end_;
  const bool new_page = bytes.size() == kPageBytes && contiguous;
  if (!contiguous || !(new_header || new_page)) {
    if (const int code = flush_or_discard(); code != SQLITE_OK) return code;
    start_ = offset;
  }
  if (!new_header && !new_page) {
    if (offset == 0) committed_end_ = 0;  // the -wal restarts
    return sink_(offset, bytes);
  }
  buffer_.append(as_text(bytes));
  if (new_header) {
    commits_ = load_big32(bytes.data() + kCommitSizeOffset) != 0;
    return SQLITE_OK;
  }
  if (commits_) committed_end_ = offset + bytes.size();
  return commits_ || buffer_.size() >= kBufferBytes ? flush_or_discard() : SQLITE_OK;
}

int FrameWriter::flush(uint64_t begin, uint64_t end) {
  if (buffer_.empty() || end <= start_ || begin >= start_ + buffer_.size()) return SQLITE_OK;
  const int code = sink_(start_, as_bytes(buffer_));
  if (code == SQLITE_OK) buffer_.clear();
  return code;
}

int FrameWriter::flush_or_discard() {
  const int code = flush();
  buffer_.clear();
  return code;
}

}  // namespace store
