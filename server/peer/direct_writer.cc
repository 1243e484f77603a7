#include "peer/direct_writer.h"

#include <sys/socket.h>

#include <utility>

#include "peer/frame.h"

namespace peer {

DirectWriter::Written DirectWriter::write(Network::Lane lane, const Bytes& frame) {
  if (frame.size() > kFrameBytesMax) return Written::kNothing;
  const MutexLock lock(mutex_);
  if (socket_ < 0 || !rest_.empty()) return Written::kNothing;
  Bytes whole;
  whole.reserve(kFrameHeaderBytes + frame.size());
  append_header(whole, FrameType::kData, lane, as_bytes(frame));
  whole += frame;
  const ssize_t sent = ::send(socket_, whole.data(), whole.size(), MSG_DONTWAIT | MSG_NOSIGNAL);
  if (sent <= 0) return Written::kNothing;
  bytes_written_ += static_cast<uint64_t>(sent);
  rest_.assign(whole, static_cast<size_t>(sent));
  return rest_.empty() ? Written::kAll : Written::kPart;
}

void DirectWriter::lend(int socket) {
  const MutexLock lock(mutex_);
  socket_ = socket;
}

Bytes DirectWriter::reclaim() {
  const MutexLock lock(mutex_);
  socket_ = -1;
  return std::exchange(rest_, {});
}

uint64_t DirectWriter::bytes_written() const {
  const MutexLock lock(mutex_);
  return bytes_written_;
}

}  // namespace peer
