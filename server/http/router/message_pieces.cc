#include "http/router/message_pieces.h"

#include <utility>

#include "base/check.h"
#include "http/wire/grpc_wire.h"

namespace http {

Encoded MessagePieces::encode(const Message& piece, bool last) {
  const bool first = std::exchange(at_start_, last);
  Encoded encoded{.codec = codec_, .bytes = {}};
  std::string& bytes = encoded.bytes;
  if (codec_ == Codec::kGrpc) {
    if (first) bytes.resize(grpc::kPrefixBytes);
    CHECK(piece.AppendToString(&bytes), "a piece is too large to encode");
    return encoded;
  }
  if (first) bytes = json::kResultPrefix;
  writer_.add(bytes, piece);
  if (last) {
    writer_.close(bytes);
    bytes += json::kResultSuffix;
  }
  return encoded;
}

Status MessagePieces::seal(Encoded& piece, bool first, size_t bytes_to_follow) {
  piece.bytes_to_follow = bytes_to_follow;
  if (!first || piece.codec != Codec::kGrpc) return {};
  const size_t length = piece.bytes.size() - grpc::kPrefixBytes + bytes_to_follow;
  if (length > kGrpcMessageBytesMax) return fail(grpc_message_too_large());
  grpc::write_prefix(piece.bytes.data(), length);
  return {};
}

}  // namespace http
