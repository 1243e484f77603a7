// Socket handling that the SDK takes over from cpprestsdk.
#pragma once

// Boost 1.74 uses std::exchange without including its header.
#include <utility>
// (This line keeps clang-format from reordering the includes.)
#include <boost/asio/ip/tcp.hpp>
#include <stdexcept>

#include "runtime/guarded.h"

namespace conclave::inline v1::internal {

// Thrown into cpprestsdk before it writes to a pooled connection that the member has closed: nothing was sent.
struct StaleConnection : std::runtime_error {
  StaleConnection() : std::runtime_error("the connection was closed while idle") {}
};

// Thrown into cpprestsdk to drop a request before its body is written.
struct AbandonedRequest : std::runtime_error {
  AbandonedRequest() : std::runtime_error("request abandoned") {}
};

// The socket of one cpprestsdk client that has a single address. Safe from all threads.
//
// Asio must not open it from here: a shared library has its own copy of Asio, which crashes on cpprestsdk's threads.
//
// cpprestsdk's cancellation closes the socket from the calling thread, which crashes a pool thread that is starting its
// next read or write. A connected socket is therefore shut down instead. That needs a duplicate of the descriptor,
// because cpprestsdk may close its own at any time. It is reserved before the first request, so that it is never
// missing.
class ClientSocket {
 public:
  ClientSocket() = default;
  ~ClientSocket();
  ClientSocket(const ClientSocket&) = delete;
  ClientSocket& operator=(const ClientSocket&) = delete;

  // Takes the native handle that cpprestsdk shows before each request, when a new socket is not open yet. Throws
  // StaleConnection if the member has closed an open one, AbandonedRequest after shut_down(), and std::system_error if
  // no descriptor is free.
  void before_request(void* handle, bool tls) CONCLAVE_EXCLUDES(mutex_);
  // Called while that request is sent. Throws AbandonedRequest if it must not continue.
  void on_upload() CONCLAVE_EXCLUDES(mutex_);
  bool transferring() CONCLAVE_EXCLUDES(mutex_);  // see Exchange::transferring

  // Fails the current request and all later ones. Returns false if the socket is not connected yet: the request then
  // needs cpprestsdk's cancellation, which is safe at that stage.
  bool shut_down() CONCLAVE_EXCLUDES(mutex_);

 private:
  using Socket = boost::asio::ip::tcp::socket;

  void on_handshake_start() CONCLAVE_EXCLUDES(mutex_);
  bool may_continue() CONCLAVE_REQUIRES(mutex_);

  AnnotatedMutex mutex_;
  Socket* current_ CONCLAVE_GUARDED_BY(mutex_) = nullptr;  // valid only during its request
  int duplicate_ CONCLAVE_GUARDED_BY(mutex_) = -1;
  bool duplicated_ CONCLAVE_GUARDED_BY(mutex_) = false;  // duplicate_ refers to current_
  bool shut_down_ CONCLAVE_GUARDED_BY(mutex_) = false;
};

}  // namespace conclave::inline v1::internal
