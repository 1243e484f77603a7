// What the kernel knows about a TCP connection.
#pragma once

#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/socket.h>

namespace conclave::inline v1::internal {

// Data is in flight or has just moved, and no acknowledgement is overdue. This distinguishes a slow link from a dead
// connection, because the kernel adapts its retransmission timeout to the link.
inline bool is_transferring(int descriptor) {
  constexpr unsigned kRecentMilliseconds = 400;  // less than the silence after which a call probes its member
  tcp_info info{};
  socklen_t size = sizeof info;
  if (::getsockopt(descriptor, IPPROTO_TCP, TCP_INFO, &info, &size) != 0 || info.tcpi_retransmits > 0) return false;
  return info.tcpi_unacked > 0 || info.tcpi_last_data_sent < kRecentMilliseconds ||
         info.tcpi_last_data_recv < kRecentMilliseconds;
}

}  // namespace conclave::inline v1::internal
