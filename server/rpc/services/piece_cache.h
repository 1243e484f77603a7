// Keeps the encoded pieces of large watch deliveries alive, so that they need not be built again for each stream. When
// it is full, the delivery that has the most gives way, so a stalled stream cannot take another's share. Thread-safe.
#pragma once

#include <cstddef>
#include <memory>
#include <unordered_map>
#include <vector>

#include "base/thread.h"
#include "http/router/handler.h"

namespace rpc {

class PieceCache {
 public:
  static constexpr size_t kBytesMax = 64 << 20;

  // Keeps `piece`, unless the cache is full and `owner` would then have the most.
  void offer(const void* owner, std::shared_ptr<const http::Encoded> piece) EXCLUDES(mutex_);
  void release(const void* owner) EXCLUDES(mutex_);  // all of its pieces

 private:
  struct Piece {
    std::shared_ptr<const http::Encoded> encoded;
    size_t bytes = 0;  // when it was offered
  };
  struct Share {
    std::vector<Piece> pieces;
    size_t bytes = 0;
  };

  Mutex mutex_;
  std::unordered_map<const void*, Share> shares_ GUARDED_BY(mutex_);
  size_t bytes_ GUARDED_BY(mutex_) = 0;
};

}  // namespace rpc
