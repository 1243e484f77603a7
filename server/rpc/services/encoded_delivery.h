// A large watch delivery as a sequence of encoded pieces, shared by the streams that get the same responses in the same
// codec. A piece that the cache does not keep is built again for each stream.
#pragma once

#include <cstddef>
#include <memory>
#include <vector>

#include "base/result.h"
#include "http/router/message_pieces.h"
#include "rpc/services/piece_cache.h"
#include "watch/hub.h"

namespace rpc {

// One thread at a time.
class EncodedDelivery {
 public:
  EncodedDelivery(const watch::LargeDelivery& delivery, http::Codec codec, std::shared_ptr<PieceCache> cache);
  ~EncodedDelivery();
  EncodedDelivery(const EncodedDelivery&) = delete;
  EncodedDelivery& operator=(const EncodedDelivery&) = delete;

  struct Step {
    std::shared_ptr<const http::Encoded> piece = {};  // null: the length of its message is not known yet; call again
    bool last = false;                                // of the delivery
  };
  // Builds one piece at most. Each stream asks for the indexes in order. After an error, the stream must end.
  Result<Step> step(size_t index);

 private:
  // Produces the next piece.
  struct Position {
    std::unique_ptr<watch::LargeDelivery> events;
    http::MessagePieces encoder;
    Position clone() const { return {events->clone(), encoder}; }
    std::shared_ptr<http::Encoded> next();
  };
  struct Piece {
    Position start;
    size_t bytes = 0;
    size_t bytes_to_follow = 0;
    std::weak_ptr<http::Encoded> built = {};  // alive while it is cached, or being sent
  };

  void explore();
  Status seal(const Piece& piece, http::Encoded& encoded) const;
  Result<std::shared_ptr<http::Encoded>> rebuild(Piece& piece);

  const std::shared_ptr<PieceCache> cache_;
  Position ahead_;  // after the last of pieces_
  std::vector<Piece> pieces_;
  size_t sealed_ = 0;                      // pieces of complete messages
  Status status_;                          // of sealing
  std::shared_ptr<http::Encoded> latest_;  // streams that read at the same pace share it
};

}  // namespace rpc
