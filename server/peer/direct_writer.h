// Lets a sender write a small frame to an idle connection itself, which saves a switch to the network thread. That
// thread lends the socket while it has nothing to write, and reclaims it before it writes to it or closes it.
#pragma once

#include <cstddef>
#include <cstdint>

#include "base/bytes.h"
#include "base/network.h"
#include "base/thread.h"

namespace peer {

class DirectWriter {
 public:
  static constexpr size_t kFrameBytesMax = 64 << 10;  // bounds the time that the Raft loop spends on a frame

  enum class Written : uint8_t {
    kNothing,  // the caller must queue the frame
    kPart,     // the caller must wake the network thread, which gets the rest from reclaim()
    kAll,
  };
  // Any thread. Never waits for the peer. A socket error is left for the network thread to find.
  Written write(Network::Lane lane, const Bytes& frame) EXCLUDES(mutex_);

  void lend(int socket) EXCLUDES(mutex_);
  // Returns the rest of a partly written frame, which must precede all other data.
  [[nodiscard]] Bytes reclaim() EXCLUDES(mutex_);
  uint64_t bytes_written() const EXCLUDES(mutex_);

 private:
  mutable Mutex mutex_;
  int socket_ GUARDED_BY(mutex_) = -1;
  Bytes rest_ GUARDED_BY(mutex_);
  uint64_t bytes_written_ GUARDED_BY(mutex_) = 0;
};

}  // namespace peer
