#include "http/cpprestsdk/sockets.h"

#include <fcntl.h>
#include <sys/socket.h>

#include <boost/asio/ssl/stream.hpp>
#include <cerrno>

namespace conclave::inline v1::internal {

using boost::asio::ip::tcp;

void ClientSocket::before_request(void* handle, bool tls) {
  tcp::socket& socket = tls ? static_cast<boost::asio::ssl::stream<tcp::socket&>*>(handle)->next_layer()
                            : *static_cast<tcp::socket*>(handle);
  unopened_ = socket.is_open() ? nullptr : &socket;
  if (!socket.is_open()) return;
  // An idle connection has nothing to read.
  char byte = 0;
  const auto received = ::recv(socket.native_handle(), &byte, 1, MSG_PEEK | MSG_DONTWAIT);
  if (received >= 0 || (errno != EAGAIN && errno != EWOULDBLOCK)) throw StaleConnection();
}

void ClientSocket::on_upload() {
  if (tcp::socket* const socket = unopened_.exchange(nullptr)) ::fcntl(socket->native_handle(), F_SETFD, FD_CLOEXEC);
}

}  // namespace conclave::inline v1::internal
