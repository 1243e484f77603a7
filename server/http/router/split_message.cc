#include "http/router/split_message.h"

#include <utility>

#include "http/wire/grpc_wire.h"

namespace http {

std::string SplitMessage::bytes_of(const Message& piece, bool last) {
  const bool first = !std::exchange(begun_, !last);
  std::string bytes;
  if (codec_ == Codec::kGrpc) {
    if (first) bytes.resize(grpc::kPrefixBytes);
    piece.AppendToString(&bytes);
    return bytes;
  }
  if (first) bytes = json::kResultPrefix;
  writer_.add(bytes, piece);
  if (last) {
    writer_.close(bytes);
    bytes += json::kResultSuffix;
  }
  return bytes;
}

void SplitMessage::measure(const Message& piece, bool last) { bytes_left_ += bytes_of(piece, last).size(); }

Result<std::shared_ptr<const Encoded>> SplitMessage::encode(const Message& piece, bool last) {
  const bool first = !begun_;
  std::string bytes = bytes_of(piece, last);
  if (last ? bytes.size() != bytes_left_ : bytes.size() >= bytes_left_) {
    return fail(Code::kUnavailable, "etcdserver: a large message changed while it was being sent");
  }
  if (first && codec_ == Codec::kGrpc) {
    const size_t length = bytes_left_ - grpc::kPrefixBytes;
    if (length > kGrpcMessageBytesMax) return fail(grpc_message_too_large());
    grpc::write_prefix(bytes.data(), length);
  }
  bytes_left_ -= bytes.size();
  return std::make_shared<const Encoded>(
      Encoded{.codec = codec_, .bytes = std::move(bytes), .bytes_to_follow = bytes_left_});
}

}  // namespace http
