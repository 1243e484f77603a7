// Socket handling that the SDK takes over from cpprestsdk.
#pragma once

// Boost 1.74 uses std::exchange without including its header.
#include <utility>
// (This line keeps clang-format from reordering the includes.)
#include <atomic>
#include <boost/asio/ip/tcp.hpp>
#include <stdexcept>

namespace conclave::inline v1::internal {

// Thrown into cpprestsdk before it writes to a pooled connection that the member has closed: nothing was sent.
struct StaleConnection : std::runtime_error {
  StaleConnection() : std::runtime_error("the connection was closed while idle") {}
};

// The socket of one cpprestsdk client that has a single address.
//
// Asio must not open it from here: a shared library has its own copy of Asio, which crashes on cpprestsdk's threads.
class ClientSocket {
 public:
  // Takes the native handle that cpprestsdk shows before each request, when a new socket is not open yet. Throws
  // StaleConnection if the member has closed an open one.
  void before_request(void* handle, bool tls);
  // Called while that request is sent. Makes a new socket close-on-exec, which cpprestsdk does not.
  void on_upload();

 private:
  std::atomic<boost::asio::ip::tcp::socket*> unopened_ = nullptr;
};

}  // namespace conclave::inline v1::internal
