#include <gtest/gtest.h>

#include <boost/asio/ip/tcp.hpp>
#include <boost/asio/read.hpp>
#include <memory>
#include <string>
#include <vector>

#include "http/transport.h"
#include "support/test_wait.h"

namespace conclave::inline v1::internal {
namespace {

TEST(TlsHandshake, AStalledOneDelaysNoOtherAndClosesWhenCanceled) {
  using Tcp = boost::asio::ip::tcp;
  constexpr int kHandshakes = 10;  // more than there are threads for them
  boost::asio::io_context context;
  Tcp::acceptor silent(context, {boost::asio::ip::address_v4::loopback(), 0});
  Credentials credentials;
  credentials.tls = [texts = std::make_shared<const TlsTexts>()] { return texts; };
  const auto member =
      system_transport()->member("https://127.0.0.1:" + std::to_string(silent.local_endpoint().port()), credentials);

  std::vector<std::shared_ptr<Exchange>> exchanges;
  std::vector<Tcp::socket> accepted;
  for (int i = 0; i < kHandshakes; ++i) {
    exchanges.push_back(member->get("/version", [](const HttpReply& reply) { ADD_FAILURE() << reply.failure; }));
    accepted.push_back(silent.accept());
    ASSERT_TRUE(testing::eventually([&] { return accepted.back().available() > 0; })) << "no ClientHello " << i;
  }

  for (const auto& exchange : exchanges) EXPECT_TRUE(exchange->cancel_unsent());
  for (Tcp::socket& socket : accepted) {
    socket.non_blocking(true);
    ASSERT_TRUE(testing::eventually([&] {
      std::string received;
      boost::system::error_code error;
      boost::asio::read(socket, boost::asio::dynamic_buffer(received), error);
      return error == boost::asio::error::eof;
    }));
  }
}

}  // namespace
}  // namespace conclave::inline v1::internal
