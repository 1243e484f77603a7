#include "http/cpprestsdk/sockets.h"

#include <fcntl.h>
#include <openssl/ssl.h>
#include <sys/socket.h>
#include <unistd.h>

#include <boost/asio/ssl/stream.hpp>
#include <cerrno>

namespace conclave::inline v1::internal {

using boost::asio::ip::tcp;

namespace {

// Where a TLS connection keeps its ClientSocket. Asio uses the application data.
int client_socket_index() {
  static const int index = SSL_get_ex_new_index(0, nullptr, nullptr, nullptr, nullptr);
  return index;
}

}  // namespace

void ClientSocket::before_request(void* handle, bool tls) {
  after_request();  // cpprestsdk repeats a GET by itself
  auto* const stream = tls ? static_cast<boost::asio::ssl::stream<tcp::socket&>*>(handle) : nullptr;
  tcp::socket& socket = tls ? stream->next_layer() : *static_cast<tcp::socket*>(handle);
  const MutexGuard lock(mutex_);
  if (shut_down_) throw AbandonedRequest();
  if (socket.is_open()) {
    // An idle connection has nothing to read.
    char byte = 0;
    const auto received = ::recv(socket.native_handle(), &byte, 1, MSG_PEEK | MSG_DONTWAIT);
    if (received >= 0 || (errno != EAGAIN && errno != EWOULDBLOCK)) throw StaleConnection();
    duplicate_ = ::fcntl(socket.native_handle(), F_DUPFD_CLOEXEC, 0);
    return;
  }
  unopened_ = &socket;
  if (!tls || SSL_set_ex_data(stream->native_handle(), client_socket_index(), this) != 1) return;
  SSL_set_info_callback(stream->native_handle(), [](const SSL* connection, int event, int /*result*/) {
    if (event == SSL_CB_HANDSHAKE_START)
      static_cast<ClientSocket*>(SSL_get_ex_data(connection, client_socket_index()))->on_handshake_start();
  });
}

// cpprestsdk holds its socket lock here, so a cancellation cannot close the descriptor. One that waits for the lock is
// harmless once the first write has failed.
void ClientSocket::on_handshake_start() {
  const MutexGuard lock(mutex_);
  if (!shut_down_) return adopt_new_socket();
  if (unopened_ != nullptr) ::shutdown(unopened_->native_handle(), SHUT_RDWR);
}

void ClientSocket::on_upload() {
  const MutexGuard lock(mutex_);
  if (shut_down_) throw AbandonedRequest();
  adopt_new_socket();
}

void ClientSocket::adopt_new_socket() {
  if (unopened_ == nullptr) return;
  const int descriptor = std::exchange(unopened_, nullptr)->native_handle();
  ::fcntl(descriptor, F_SETFD, FD_CLOEXEC);  // cpprestsdk does not set it
  duplicate_ = ::fcntl(descriptor, F_DUPFD_CLOEXEC, 0);
}

void ClientSocket::after_request() {
  const MutexGuard lock(mutex_);
  unopened_ = nullptr;
  if (duplicate_ >= 0) ::close(std::exchange(duplicate_, -1));
}

bool ClientSocket::shut_down() {
  const MutexGuard lock(mutex_);
  shut_down_ = true;
  if (duplicate_ < 0) return false;
  ::shutdown(duplicate_, SHUT_RDWR);
  return true;
}

}  // namespace conclave::inline v1::internal
