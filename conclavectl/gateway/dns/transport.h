// The UDP and TCP loops of the DNS server.
#pragma once

#include <cstddef>

#include "gateway/dns/handler.h"

namespace gateway::dns {

constexpr std::size_t kMaxQuerySize = 4096;

// Lets serve_udp() respond from the address that each query was sent to. Throws std::system_error.
void enable_packet_info(int socket);

// Each serves a non-blocking socket until `stop` is readable.
void serve_udp(int socket, int stop, Handler& handler);
void serve_tcp(int listener, int stop, Handler& handler);

}  // namespace gateway::dns
