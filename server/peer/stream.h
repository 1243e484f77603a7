// A peer connection's byte stream: TCP or a Unix socket, with or without TLS. Without TLS, operations go straight to
// the socket. At most one read and one write may be pending; handlers never run inside the initiating call. Network
// thread only.
#pragma once

#include <boost/asio/buffer.hpp>
#include <boost/asio/generic/stream_protocol.hpp>
#include <chrono>
#include <functional>
#include <memory>
#include <string>
#include <utility>

#include "tls/tls_session.h"

namespace peer {

class Stream : public std::enable_shared_from_this<Stream> {
 public:
  using Protocol = boost::asio::generic::stream_protocol;
  using ErrorCode = boost::system::error_code;
  using Handler = std::function<void(const ErrorCode& error, size_t bytes)>;
  struct Buffers {  // an Asio buffer sequence that is cheap to copy
    const boost::asio::const_buffer* first;
    const boost::asio::const_buffer* last;
    const boost::asio::const_buffer* begin() const { return first; }
    const boost::asio::const_buffer* end() const { return last; }
  };

  explicit Stream(Protocol::socket socket) : socket_(std::move(socket)) {}

  Protocol::socket& socket() { return socket_; }
  http::TlsSession* tls() const { return tls_.get(); }  // null: unencrypted
  // Enables TCP_NODELAY and keepalive. The kernel gives up on unacknowledged data after `timeout`.
  void set_options(std::chrono::milliseconds timeout);
  std::string remote_text();     // "10.0.0.1:2380", "[::1]:2380", "unix" or "unknown"
  std::string remote_address();  // 4 or 16 bytes; empty for a Unix socket and after a disconnect
  std::string describe(const ErrorCode& error) const;

  // All later operations are encrypted. A null `session` fails.
  void handshake(std::unique_ptr<http::TlsSession> session, Handler handler);
  // Waits for the next byte and leaves it unread.
  void peek(char& first, Handler handler);
  void read_exactly(boost::asio::mutable_buffer buffer, Handler handler);
  void write_all(boost::asio::const_buffer buffer, Handler handler);

  template <class Done>
  void read_some(boost::asio::mutable_buffer buffer, Done done) {
    if (tls_ != nullptr) return read_some_tls(buffer, std::move(done));
    socket_.async_read_some(buffer, std::move(done));
  }
  // After a partial write, the next write must continue with the remaining bytes.
  template <class Done>
  void write_some(Buffers buffers, Done done) {
    if (tls_ != nullptr) return write_some_tls(buffers, std::move(done));
    socket_.async_write_some(buffers, std::move(done));
  }
  void try_write(Buffers buffers);  // as much as the socket takes at once

  void shutdown_send();
  void close();
  // Hands over the descriptor (-1 on failure) and the TLS session. No operation may be pending.
  std::pair<int, std::unique_ptr<http::TlsSession>> release();

 private:
  using State = http::TlsSession::State;
  struct Operation {
    std::function<State(size_t& done)> attempt;  // adds its progress to `done`
    Handler handler;
    bool writes = false;
    size_t done = 0;
  };

  void read_some_tls(boost::asio::mutable_buffer buffer, Handler handler);
  void write_some_tls(Buffers buffers, Handler handler);
  State write_records(Buffers buffers, size_t& done);
  void attempt(Operation operation, bool initiating);
  void wait(Operation operation);

  Protocol::socket socket_;
  std::unique_ptr<http::TlsSession> tls_;
  std::string record_;  // small buffers are gathered into one TLS record
};

}  // namespace peer
