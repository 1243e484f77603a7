// An application whose Asio has another layout than the SDK's: it is compiled with BOOST_ASIO_DISABLE_THREADS.
#include <conclave/conclave.h>

// Boost 1.74 uses std::exchange without including its header.
#include <utility>
// (This line keeps clang-format from reordering the includes.)
#include <boost/asio/ip/tcp.hpp>
#include <boost/asio/steady_timer.hpp>
#include <chrono>

namespace {

bool own_connection_is_refused() {
  boost::asio::io_context context;
  boost::asio::ip::tcp::socket socket(context);
  boost::asio::steady_timer timer(context, std::chrono::milliseconds(1));
  bool refused = false;
  timer.async_wait([&](boost::system::error_code /*error*/) {
    socket.async_connect({boost::asio::ip::address_v4::loopback(), 1},
                         [&](boost::system::error_code error) { refused = error.failed(); });
  });
  context.run();
  return refused;
}

}  // namespace

int main() {
  if (!own_connection_is_refused()) return 1;
  const auto client = conclave::Client::open({.endpoints = {"http://127.0.0.1:1"}, .quiet = true});
  if (!client) return 2;
  const auto value = client->get("key", {.call = {.timeout = std::chrono::milliseconds(200)}});
  if (value || value.error().code != conclave::Code::kUnavailable) return 3;
  return own_connection_is_refused() ? 0 : 4;
}
