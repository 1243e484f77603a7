#include "rpc/services/piece_cache.h"

#include <algorithm>
#include <utility>

namespace rpc {

void PieceCache::offer(const void* owner, std::shared_ptr<const http::Encoded> piece) {
  const size_t bytes = piece->bytes.size();
  MutexLock lock(mutex_);
  Share& own = shares_[owner];
  while (bytes_ + bytes > kBytesMax) {
    Share& largest =
        std::ranges::max_element(shares_, {}, [](const auto& entry) { return entry.second.bytes; })->second;
    if (largest.bytes <= own.bytes + bytes) return;
    largest.bytes -= largest.pieces.back().bytes;
    bytes_ -= largest.pieces.back().bytes;
    largest.pieces.pop_back();
  }
  own.pieces.push_back({std::move(piece), bytes});
  own.bytes += bytes;
  bytes_ += bytes;
}

void PieceCache::release(const void* owner) {
  Share released;  // freed after the mutex is unlocked
  MutexLock lock(mutex_);
  if (auto entry = shares_.extract(owner)) released = std::move(entry.mapped());
  bytes_ -= released.bytes;
}

}  // namespace rpc
