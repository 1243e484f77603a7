// Encodes one stream message in pieces, so that a large one need not be in memory at once.
#pragma once

#include <cstddef>

#include "base/result.h"
#include "http/json/json_write.h"
#include "http/router/handler.h"

namespace http {

// Pieces are as for PartsEncoder. gRPC and an HTTP/1.1 chunk start with the message's length, so all pieces must have
// been encoded once before the first is sent. A copy of this object encodes the next piece again.
class MessagePieces {
 public:
  explicit MessagePieces(Codec codec) : codec_(codec) {}

  bool at_start() const { return at_start_; }  // the next piece begins a message
  Encoded encode(const Message& piece, bool last);
  // Makes an encoded piece ready for Sink::send(). Fails if the message is too large for gRPC.
  static Status seal(Encoded& piece, bool first, size_t bytes_to_follow);

 private:
  Codec codec_;
  json::PartsWriter writer_;
  bool at_start_ = true;
};

}  // namespace http
