// Ownership of a file descriptor.
#pragma once

#include <unistd.h>

namespace conclave::inline v1::internal {

// Closes the descriptor on destruction. A negative number stands for none.
class Descriptor {
 public:
  explicit Descriptor(int fd) : fd_(fd) {}
  ~Descriptor() {
    if (fd_ >= 0) ::close(fd_);
  }
  Descriptor(const Descriptor&) = delete;
  Descriptor& operator=(const Descriptor&) = delete;
  int get() const { return fd_; }

 private:
  const int fd_;
};

}  // namespace conclave::inline v1::internal
