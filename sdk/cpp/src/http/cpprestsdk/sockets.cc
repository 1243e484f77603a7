#include "http/cpprestsdk/sockets.h"

#include <fcntl.h>
#include <pplx/threadpool.h>
#include <sys/socket.h>

#include <boost/asio/ssl/stream.hpp>
#include <cerrno>
#include <exception>
#include <memory>

#include "runtime/thread.h"

namespace conclave::inline v1::internal {

using boost::asio::ip::tcp;

void resolve_host(const std::string& host, const std::function<void(Result<std::vector<Address>>)>& done) {
  boost::system::error_code not_an_address;
  const Address literal = boost::asio::ip::make_address(host, not_an_address);
  if (!not_an_address) return done(std::vector{literal});
  try {
    const SignalsBlocked blocked;  // the first call starts the resolver's thread
    const auto resolver = std::make_shared<tcp::resolver>(crossplat::threadpool::shared_instance().service());
    resolver->async_resolve(
        host, "0", tcp::resolver::address_configured,
        [resolver, host, done](boost::system::error_code error, const tcp::resolver::results_type& found) {
          std::vector<Address> addresses;
          for (const auto& entry : found) addresses.push_back(entry.endpoint().address());
          if (addresses.empty())
            return done(fail(Code::kUnavailable, "cannot resolve " + host + ": " + error.message()));
          done(std::move(addresses));
        });
  } catch (const std::exception& e) {
    done(fail(Code::kUnavailable, "cannot resolve " + host + ": " + e.what()));
  }
}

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
