// What both transports have in common about TLS: whom to trust, and who we are.
#pragma once

#include <boost/asio/ssl/context.hpp>

#include "http/transport.h"

namespace conclave::inline v1::internal {

// Throws boost::system::system_error or std::runtime_error if `texts` make no sense.
void set_up(boost::asio::ssl::context& context, const TlsTexts& texts);

// Makes OpenSSL verify that the server's certificate is for `name`, a host name or an IP address. Throws.
void require_server_name(boost::asio::ssl::context& context, const std::string& name);

}  // namespace conclave::inline v1::internal
