#include "rpc/services/encoded_delivery.h"

#include <utility>

namespace rpc {

EncodedDelivery::EncodedDelivery(const watch::LargeDelivery& delivery, http::Codec codec,
                                 std::shared_ptr<PieceCache> cache)
    : cache_(std::move(cache)), ahead_{delivery.clone(), http::MessagePieces(codec)} {}

EncodedDelivery::~EncodedDelivery() { cache_->release(this); }

std::shared_ptr<http::Encoded> EncodedDelivery::Position::next() {
  etcdserverpb::WatchResponse piece;
  const bool last = events->next(&piece);
  return std::make_shared<http::Encoded>(encoder.encode(piece, last));
}

Result<EncodedDelivery::Step> EncodedDelivery::step(size_t index) {
  const bool explored = index >= sealed_ && status_;
  if (explored) explore();
  TRY(status_);
  if (index >= sealed_) return Step{};
  std::shared_ptr<http::Encoded> encoded = pieces_[index].built.lock();
  if (encoded == nullptr) {
    if (explored) return Step{};
    TRY_ASSIGN(encoded, rebuild(pieces_[index]));
  }
  return Step{std::move(encoded), index + 1 == pieces_.size() && ahead_.events->done()};
}

// Builds the next piece for the first time.
void EncodedDelivery::explore() {
  Piece& piece = pieces_.emplace_back(Piece{ahead_.clone()});
  piece.built = latest_ = ahead_.next();
  piece.bytes = latest_->bytes.size();
  latest_->bytes.shrink_to_fit();
  cache_->offer(this, latest_);
  if (!ahead_.encoder.at_start()) return;
  size_t bytes_to_follow = 0;
  for (size_t i = pieces_.size(); i-- > sealed_ && status_;) {
    pieces_[i].bytes_to_follow = bytes_to_follow;
    bytes_to_follow += pieces_[i].bytes;
    if (const auto encoded = pieces_[i].built.lock()) status_ = seal(pieces_[i], *encoded);
  }
  sealed_ = pieces_.size();
}

Status EncodedDelivery::seal(const Piece& piece, http::Encoded& encoded) const {
  return http::MessagePieces::seal(encoded, piece.start.encoder.at_start(), piece.bytes_to_follow);
}

// A compaction removes previous values, which changes the length of a piece, and where it ends.
Result<std::shared_ptr<http::Encoded>> EncodedDelivery::rebuild(Piece& piece) {
  Position position = piece.start.clone();
  auto encoded = position.next();
  const Position& following = &piece == &pieces_.back() ? ahead_ : (&piece + 1)->start;
  if (encoded->bytes.size() != piece.bytes || position.events->position() != following.events->position()) {
    return fail(Code::kUnavailable, "etcdserver: a compaction changed a large watch response; resume the watch");
  }
  TRY(seal(piece, *encoded));
  piece.built = latest_ = encoded;
  return encoded;
}

}  // namespace rpc
