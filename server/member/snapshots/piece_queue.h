// The encoded part of a snapshot that its reader has not taken yet: in memory, and after spill() in a nameless file.
#pragma once

#include <algorithm>
#include <cstdint>
#include <deque>
#include <memory>
#include <string>
#include <utility>

#include "base/disk.h"
#include "snapshot/bulk_file.h"

namespace member {

class PieceQueue {
 public:
  static constexpr size_t kPieceBytes = 256 << 10;

  uint64_t bytes() const { return pushed_ - taken_; }
  uint64_t taken() const { return taken_; }
  bool is_spilled() const { return file_ != nullptr; }

  // Later bytes go to a file. It is unlinked at once, so its space is released even after a crash.
  Status spill(Disk& disk, const std::string& path) {
    TRY_ASSIGN(file_, snapshot::open_bulk_file(disk, path, OpenMode::kCreate));
    file_begin_ = pushed_;
    return disk.remove(path);
  }

  Status push(BytesView bytes) {
    const uint64_t offset = std::exchange(pushed_, pushed_ + bytes.size());
    if (file_) return file_->write(offset - file_begin_, bytes);
    while (!bytes.empty()) {
      if (memory_.empty() || memory_.back().size() == kPieceBytes) memory_.emplace_back().reserve(kPieceBytes);
      const size_t count = std::min(bytes.size(), kPieceBytes - memory_.back().size());
      memory_.back() += as_text(bytes.first(count));
      bytes = bytes.subspan(count);
    }
    return {};
  }

  // Requires bytes() > 0.
  Result<Bytes> take() {
    Bytes piece;
    if (memory_.empty()) {
      piece.resize(std::min<uint64_t>(bytes(), kPieceBytes));
      TRY_ASSIGN(const size_t got, file_->read(taken_ - file_begin_, std::as_writable_bytes(std::span(piece))));
      if (got != piece.size()) return ::fail(Code::kDataLoss, "the snapshot file was truncated while being read");
    } else {
      piece = std::move(memory_.front());
      memory_.pop_front();
    }
    taken_ += piece.size();
    return piece;
  }

 private:
  std::deque<Bytes> memory_;
  std::unique_ptr<File> file_;
  uint64_t file_begin_ = 0;  // the offset in the snapshot of the file's first byte
  uint64_t pushed_ = 0;
  uint64_t taken_ = 0;
};

}  // namespace member
