#include "peer/stream.h"

#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/socket.h>

#include <boost/asio/post.hpp>
#include <boost/asio/read.hpp>
#include <boost/asio/write.hpp>
#include <cerrno>

#include "base/listen_socket.h"
#include "peer/address.h"

namespace peer {

namespace asio = boost::asio;

namespace {

constexpr int kKeepaliveIdleSeconds = 5;
constexpr int kKeepaliveIntervalSeconds = 2;
constexpr int kKeepaliveProbes = 3;

sockaddr_storage remote_of(int socket) {
  sockaddr_storage address{};
  socklen_t size = sizeof(address);
  if (::getpeername(socket, reinterpret_cast<sockaddr*>(&address), &size) != 0) address.ss_family = AF_UNSPEC;
  return address;
}

std::string_view view_of(asio::const_buffer buffer) { return {static_cast<const char*>(buffer.data()), buffer.size()}; }

}  // namespace

void Stream::set_options(std::chrono::milliseconds timeout) {
  // A socket that refuses an option works without it.
  const auto set = [&](int level, int name, int value) {
    (void)::setsockopt(socket_.native_handle(), level, name, &value, sizeof(value));
  };
  set(IPPROTO_TCP, TCP_NODELAY, 1);
  set(SOL_SOCKET, SO_KEEPALIVE, 1);
  set(IPPROTO_TCP, TCP_KEEPIDLE, kKeepaliveIdleSeconds);
  set(IPPROTO_TCP, TCP_KEEPINTVL, kKeepaliveIntervalSeconds);
  set(IPPROTO_TCP, TCP_KEEPCNT, kKeepaliveProbes);
  set(IPPROTO_TCP, TCP_USER_TIMEOUT, static_cast<int>(timeout.count()));
  ErrorCode ignored;
  socket_.non_blocking(true, ignored);  // for OpenSSL and try_write()
}

std::string Stream::remote_text() {
  const sockaddr_storage address = remote_of(socket_.native_handle());
  return address.ss_family == AF_UNIX ? "unix" : address_text(address);
}

std::string Stream::remote_address() {
  const sockaddr_storage address = remote_of(socket_.native_handle());
  return address_bytes(reinterpret_cast<const sockaddr*>(&address));
}

std::string Stream::describe(const ErrorCode& error) const {
  return tls_ != nullptr && !tls_->error().empty() ? tls_->error() : error.message();
}

void Stream::handshake(std::unique_ptr<http::TlsSession> session, Handler handler) {
  tls_ = std::move(session);
  attempt({[this](size_t&) { return tls_ != nullptr ? tls_->handshake() : State::kFailed; }, std::move(handler)}, true);
}

void Stream::peek(char& first, Handler handler) {
  const auto look = [this, &first](size_t&) {
    if (tls_ != nullptr) return tls_->peek(first);
    const ssize_t size = ::recv(socket_.native_handle(), &first, 1, MSG_PEEK | MSG_DONTWAIT);
    if (size >= 0) return size > 0 ? State::kOpen : State::kEnded;
    return errno == EAGAIN || errno == EINTR ? State::kBlocked : State::kFailed;
  };
  attempt({look, std::move(handler)}, true);
}

void Stream::read_exactly(asio::mutable_buffer buffer, Handler handler) {
  if (tls_ == nullptr) return asio::async_read(socket_, buffer, std::move(handler));
  const auto fill = [this, buffer](size_t& done) {
    State state = State::kOpen;
    while (state == State::kOpen && done < buffer.size()) {
      size_t some = 0;
      state = tls_->read(static_cast<char*>(buffer.data()) + done, buffer.size() - done, some);
      done += some;
    }
    return state;
  };
  attempt({fill, std::move(handler)}, true);
}

void Stream::write_all(asio::const_buffer buffer, Handler handler) {
  if (tls_ == nullptr) return asio::async_write(socket_, buffer, std::move(handler));
  const auto drain = [this, buffer](size_t& done) {
    const asio::const_buffer rest = buffer + done;
    return write_records({&rest, &rest + 1}, done);
  };
  attempt({drain, std::move(handler), /*writes=*/true}, true);
}

void Stream::read_some_tls(asio::mutable_buffer buffer, Handler handler) {
  Operation read{
      [this, buffer](size_t& done) { return tls_->read(static_cast<char*>(buffer.data()), buffer.size(), done); },
      std::move(handler)};
  if (tls_->may_have_more()) return attempt(std::move(read), true);
  wait(std::move(read));
}

void Stream::write_some_tls(Buffers buffers, Handler handler) {
  const auto write = [this, buffers](size_t& done) {
    const State state = write_records(buffers, done);
    return state == State::kBlocked && done > 0 ? State::kOpen : state;
  };
  attempt({write, std::move(handler), /*writes=*/true}, true);
}

// Every record is the longest possible prefix of the remaining bytes, so a blocked write is repeated with the same
// data, as OpenSSL requires.
Stream::State Stream::write_records(Buffers buffers, size_t& done) {
  const asio::const_buffer* at = buffers.first;
  size_t offset = 0;
  while (true) {
    for (; at != buffers.last && offset >= at->size(); ++at) offset -= at->size();
    if (at == buffers.last) return State::kOpen;
    std::string_view record = view_of(*at).substr(offset);
    if (record.size() < http::kTlsRecordBytes && at + 1 != buffers.last) {
      record_.assign(record);
      for (const auto* next = at + 1; next != buffers.last && record_.size() < http::kTlsRecordBytes; ++next) {
        record_.append(view_of(*next).substr(0, http::kTlsRecordBytes - record_.size()));
      }
      record = record_;
    }
    size_t written = 0;
    if (const State state = tls_->write(record, written); state != State::kOpen) return state;
    offset += written;
    done += written;
  }
}

void Stream::attempt(Operation operation, bool initiating) {
  const State state = socket_.is_open() ? operation.attempt(operation.done) : State::kFailed;
  if (state == State::kBlocked) return wait(std::move(operation));
  ErrorCode error;
  if (state == State::kEnded) error = asio::error::eof;
  if (state == State::kFailed) error = asio::error::connection_aborted;
  if (!initiating) return operation.handler(error, operation.done);
  asio::post(socket_.get_executor(),
             [handler = std::move(operation.handler), error, done = operation.done] { handler(error, done); });
}

void Stream::wait(Operation operation) {
  const bool writes = operation.writes || (tls_ != nullptr && tls_->wants_write());
  socket_.async_wait(writes ? Protocol::socket::wait_write : Protocol::socket::wait_read,
                     [self = shared_from_this(), operation = std::move(operation)](const ErrorCode& error) mutable {
                       if (error) return operation.handler(error, operation.done);
                       self->attempt(std::move(operation), false);
                     });
}

void Stream::try_write(Buffers buffers) {
  ErrorCode ignored;
  size_t done = 0;
  if (tls_ != nullptr) {
    (void)write_records(buffers, done);
  } else {
    (void)socket_.write_some(buffers, ignored);
  }
}

void Stream::shutdown_send() {
  if (!socket_.is_open()) return;
  if (tls_ != nullptr) tls_->close();
  ::shutdown(socket_.native_handle(), SHUT_WR);
}

void Stream::close() {
  ErrorCode ignored;
  socket_.close(ignored);
}

std::pair<int, std::unique_ptr<http::TlsSession>> Stream::release() {
  ErrorCode error;
  const int socket = socket_.release(error);
  return {error ? -1 : socket, std::move(tls_)};
}

}  // namespace peer
