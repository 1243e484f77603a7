// The messages of one watch stream, cut out of the bytes as they come.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>
#include <utility>

#include "codec/json.h"
#include "conclave/result.h"

namespace conclave::inline v1::internal {

class LineCutter {
 public:
  // Calls `line` for each complete line. Once a line exceeds `limit` bytes, calls `oversized` with its start and skips
  // the rest of that line.
  template <class Line, class Oversized>
  void add(std::string_view piece, std::size_t limit, Line&& line, Oversized&& oversized) {
    while (true) {
      const std::size_t end = piece.find('\n');
      if (end == std::string_view::npos) break;
      if (skipping_) {
        skipping_ = false;
      } else {
        const std::string_view whole = partial_.empty() ? piece.substr(0, end) : partial_ += piece.substr(0, end);
        whole.size() > limit ? oversized(whole) : line(whole);
        partial_.clear();
      }
      piece.remove_prefix(end + 1);
    }
    if (skipping_) return;
    partial_ += piece;
    skipping_ = partial_.size() > limit;
    if (skipping_) oversized(std::exchange(partial_, {}));
  }

  std::string_view partial() const { return partial_; }  // the bytes after the last complete line

 private:
  std::string partial_;
  bool skipping_ = false;
};

}  // namespace conclave::inline v1::internal
