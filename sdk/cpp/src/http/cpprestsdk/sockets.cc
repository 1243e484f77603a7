#include "http/cpprestsdk/sockets.h"

#include <pplx/threadpool.h>
#include <sys/socket.h>
#include <unistd.h>

#include <boost/asio/ip/tcp.hpp>
#include <boost/asio/ssl/stream.hpp>
#include <cerrno>
#include <exception>
#include <memory>
#include <system_error>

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

void prepare_socket(void* handle, bool tls, bool ipv6) {
  tcp::socket& socket = tls ? static_cast<boost::asio::ssl::stream<tcp::socket&>*>(handle)->next_layer()
                            : *static_cast<tcp::socket*>(handle);
  if (socket.is_open()) {
    // An idle connection has nothing to read.
    char byte = 0;
    const auto received = ::recv(socket.native_handle(), &byte, 1, MSG_PEEK | MSG_DONTWAIT);
    if (received >= 0 || (errno != EAGAIN && errno != EWOULDBLOCK)) throw StaleConnection();
    return;
  }
  const tcp protocol = ipv6 ? tcp::v6() : tcp::v4();
  const int descriptor = ::socket(protocol.family(), SOCK_STREAM | SOCK_CLOEXEC, 0);
  if (descriptor < 0) throw std::system_error(errno, std::system_category(), "Failed to connect: cannot open a socket");
  boost::system::error_code error;
  socket.assign(protocol, descriptor, error);
  if (!error) return;
  ::close(descriptor);
  throw std::runtime_error("Failed to connect: cannot register the socket: " + error.message());
}

}  // namespace conclave::inline v1::internal
