#include "rpc/services/encoded_delivery.h"

#include <utility>

namespace rpc {

EncodedDelivery::EncodedDelivery(const watch::LargeDelivery& delivery, http::Codec codec, KeptBytes kept_by_all)
    : kept_by_all_(std::move(kept_by_all)), ahead_{delivery.clone(), http::MessagePieces(codec)} {}

EncodedDelivery::~EncodedDelivery() { kept_by_all_->fetch_sub(kept_bytes_); }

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
  if (kept_by_all_->load() + piece.bytes <= kKeptBytesMax) {
    latest_->bytes.shrink_to_fit();
    kept_by_all_->fetch_add(piece.bytes);
    kept_bytes_ += piece.bytes;
    piece.kept = latest_;
  }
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
