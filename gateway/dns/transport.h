// The UDP and TCP loops of the DNS server.
#pragma once

#include <unistd.h>

#include <cstddef>
#include <utility>

#include "gateway/dns/handler.h"

namespace gateway::dns {

constexpr std::size_t kMaxQuerySize = 4096;

class Descriptor {
 public:
  explicit Descriptor(int number = -1) : number_(number) {}
  Descriptor(Descriptor&& other) noexcept : number_(std::exchange(other.number_, -1)) {}
  Descriptor& operator=(Descriptor&& other) noexcept {
    std::swap(number_, other.number_);
    return *this;
  }
  ~Descriptor() {
    if (number_ >= 0) ::close(number_);
  }
  int get() const { return number_; }

 private:
  int number_;
};

// Lets serve_udp() respond from the address that each query was sent to. Throws std::system_error.
void enable_packet_info(int socket);

// Each serves a non-blocking socket until `stop` is readable.
void serve_udp(int socket, int stop, Handler& handler);
void serve_tcp(int listener, int stop, Handler& handler);

}  // namespace gateway::dns
