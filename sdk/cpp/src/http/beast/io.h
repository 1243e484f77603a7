// The threads that wait for all connections: those of the process, and others in a forked child.
#pragma once

#include <boost/asio/io_context.hpp>

#include "http/beast/paced_queue.h"

namespace conclave::inline v1::internal {

// Throws std::system_error if the process can have no more threads or descriptors: only the first call of it does.
boost::asio::io_context& io_context();
// For what takes long enough that other connections would seem dead meanwhile.
boost::asio::io_context& long_work_context();
// The queues of the threads that perform TLS handshakes, in rotation. The first call starts them, and can throw too.
PacedQueue& next_handshake_queue();

}  // namespace conclave::inline v1::internal
