#include "http/cpprestsdk/sockets.h"

#include <fcntl.h>
#include <openssl/ssl.h>
#include <sys/eventfd.h>
#include <sys/socket.h>
#include <unistd.h>

#include <boost/asio/ssl/stream.hpp>
#include <cerrno>
#include <system_error>

#include "http/tcp_state.h"

namespace conclave::inline v1::internal {

namespace {

// Where a TLS connection keeps its ClientSocket. Asio uses the application data.
int client_socket_index() {
  static const int index = SSL_get_ex_new_index(0, nullptr, nullptr, nullptr, nullptr);
  return index;
}

}  // namespace

ClientSocket::~ClientSocket() {
  if (duplicate_ >= 0) ::close(duplicate_);
}

void ClientSocket::before_request(void* handle, bool tls) {
  auto* const stream = tls ? static_cast<boost::asio::ssl::stream<Socket&>*>(handle) : nullptr;
  Socket& socket = tls ? stream->next_layer() : *static_cast<Socket*>(handle);
  const MutexGuard lock(mutex_);
  if (shut_down_) throw AbandonedRequest();
  if (duplicate_ < 0) duplicate_ = ::eventfd(0, EFD_CLOEXEC);
  if (duplicate_ < 0) throw std::system_error(errno, std::generic_category(), "cannot connect");
  // The client may have pooled several sockets.
  if (std::exchange(current_, &socket) != &socket || !socket.is_open()) duplicated_ = false;
  if (socket.is_open()) {
    // An idle connection has nothing to read.
    char byte = 0;
    const auto received = ::recv(socket.native_handle(), &byte, 1, MSG_PEEK | MSG_DONTWAIT);
    if (received >= 0 || (errno != EAGAIN && errno != EWOULDBLOCK)) throw StaleConnection();
    if (!may_continue()) throw AbandonedRequest();
    return;
  }
  if (!tls) return;
  if (SSL_set_ex_data(stream->native_handle(), client_socket_index(), this) != 1) throw AbandonedRequest();
  SSL_set_info_callback(stream->native_handle(), [](const SSL* connection, int event, int /*result*/) {
    if (event == SSL_CB_HANDSHAKE_START)
      static_cast<ClientSocket*>(SSL_get_ex_data(connection, client_socket_index()))->on_handshake_start();
  });
}

// cpprestsdk holds its socket lock here, so a cancellation cannot close the descriptor. One that waits for the lock is
// harmless once the first write has failed.
void ClientSocket::on_handshake_start() {
  const MutexGuard lock(mutex_);
  if (!duplicated_ && !may_continue()) ::shutdown(current_->native_handle(), SHUT_RDWR);
}

void ClientSocket::on_upload() {
  const MutexGuard lock(mutex_);
  if (!may_continue()) throw AbandonedRequest();
}

bool ClientSocket::transferring() {
  const MutexGuard lock(mutex_);
  return duplicated_ && is_transferring(duplicate_);
}

// Duplicates the connected socket if that is still to be done.
bool ClientSocket::may_continue() {
  if (shut_down_) return false;
  if (duplicated_) return true;
  ::fcntl(current_->native_handle(), F_SETFD, FD_CLOEXEC);  // cpprestsdk does not set it
  duplicated_ = ::dup3(current_->native_handle(), duplicate_, O_CLOEXEC) >= 0;
  return duplicated_;
}

bool ClientSocket::shut_down() {
  const MutexGuard lock(mutex_);
  shut_down_ = true;
  if (duplicated_) ::shutdown(duplicate_, SHUT_RDWR);
  return duplicated_;
}

}  // namespace conclave::inline v1::internal
