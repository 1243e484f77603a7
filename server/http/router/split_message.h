// Encodes one stream message that is too large to hold in memory, piece by piece. gRPC and an HTTP/1.1 chunk both start
// with the message's length, so the pieces are produced twice: first all are measured, then all are encoded.
#pragma once

#include <cstddef>
#include <memory>
#include <string>

#include "base/result.h"
#include "http/json/json_write.h"
#include "http/router/handler.h"

namespace http {

// Pieces are as for PartsEncoder. One thread at a time.
class SplitMessage {
 public:
  explicit SplitMessage(Codec codec) : codec_(codec) {}

  void measure(const Message& piece, bool last);
  // For Sink::send(). kUnavailable: the pieces differ in length from the measured ones. kResourceExhausted: the message
  // is too large for gRPC. The stream must be ended after either.
  Result<std::shared_ptr<const Encoded>> encode(const Message& piece, bool last);

 private:
  std::string bytes_of(const Message& piece, bool last);

  const Codec codec_;
  json::PartsWriter writer_;
  bool begun_ = false;  // the current pass has seen a piece
  size_t bytes_left_ = 0;
};

}  // namespace http
