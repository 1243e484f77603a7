#include "store/page_writer.h"

#include <algorithm>
#include <cstring>
#include <utility>

namespace store {

Status PageWriter::write(uint64_t offset, BytesView page) {
  bool fits = false;
  {
    const MutexLock lock(mutex_);
    fits = offset == start_ + buffer_.size() && buffer_.size() < kBufferBytes;
  }
  if (!fits) TRY(flush());
  const MutexLock lock(mutex_);
  if (buffer_.empty()) start_ = offset;
  buffer_.append(as_text(page));
  return {};
}

// Only this thread changes the buffer, so it is written without the lock.
Status PageWriter::flush() {
  uint64_t offset = 0;
  BytesView pages;
  {
    const MutexLock lock(mutex_);
    offset = start_;
    pages = as_bytes(buffer_);
  }
  if (pages.empty()) return {};
  TRY(file_.write(offset, pages));
  {
    const MutexLock lock(mutex_);
    buffer_.clear();
  }
  // A failed writeback may have lost data, also if the cause is a full disk.
  if (const Status done = write_back(offset, pages.size()); !done) return fail(Code::kDataLoss, done.error().message);
  return {};
}

// One sync of many megabytes would delay the Raft log's syncs. At most two pieces are in flight instead.
Status PageWriter::write_back(uint64_t offset, uint64_t bytes) {
  dirty_ = {std::min(dirty_.begin, offset), std::max(dirty_.end, offset + bytes), dirty_.written + bytes};
  if (dirty_.written < kBufferBytes) return {};
  const Range previous = std::exchange(in_writeback_, std::exchange(dirty_, {}));
  TRY(file_.write_out(in_writeback_.begin, in_writeback_.end - in_writeback_.begin, /*wait=*/false));
  if (previous.written == 0) return {};
  return file_.write_out(previous.begin, previous.end - previous.begin, /*wait=*/true);
}

bool PageWriter::read(uint64_t offset, std::span<std::byte> page) const {
  const MutexLock lock(mutex_);
  if (offset < start_ || offset + page.size() > start_ + buffer_.size()) return false;
  std::memcpy(page.data(), buffer_.data() + (offset - start_), page.size());
  return true;
}

uint64_t PageWriter::end() const {
  const MutexLock lock(mutex_);
  return buffer_.empty() ? 0 : start_ + buffer_.size();
}

}  // namespace store
