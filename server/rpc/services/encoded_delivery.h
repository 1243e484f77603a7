// A large watch delivery as a sequence of encoded pieces, shared by the streams that get the same responses in the same
// codec. Pieces are kept while the process has memory for them, and are otherwise built again for each stream.
#pragma once

#include <atomic>
#include <cstddef>
#include <memory>
#include <vector>

#include "base/result.h"
#include "http/router/message_pieces.h"
#include "watch/hub.h"

namespace rpc {

// One thread at a time.
class EncodedDelivery {
 public:
  static constexpr size_t kKeptBytesMax = 64 << 20;  // by all deliveries together
  using KeptBytes = std::shared_ptr<std::atomic<size_t>>;

  EncodedDelivery(const watch::LargeDelivery& delivery, http::Codec codec, KeptBytes kept_by_all);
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
    std::shared_ptr<http::Encoded> kept = {};
    std::weak_ptr<http::Encoded> built = {};  // alive while it is kept, or being sent
  };

  void explore();
  Status seal(const Piece& piece, http::Encoded& encoded) const;
  Result<std::shared_ptr<http::Encoded>> rebuild(Piece& piece);

  const KeptBytes kept_by_all_;
  size_t kept_bytes_ = 0;
  Position ahead_;  // after the last of pieces_
  std::vector<Piece> pieces_;
  size_t sealed_ = 0;                      // pieces of complete messages
  Status status_;                          // of sealing
  std::shared_ptr<http::Encoded> latest_;  // streams that read at the same pace share it
};

}  // namespace rpc
