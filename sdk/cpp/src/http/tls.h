// What both transports have in common about TLS: whom to trust, and who we are.
#pragma once

#include <boost/asio/ssl/context.hpp>

#include "http/transport.h"
#include "runtime/guarded.h"

namespace conclave::inline v1::internal {

// Throws boost::system::system_error or std::runtime_error if `texts` make no sense.
void set_up(boost::asio::ssl::context& context, const TlsTexts& texts);

// Makes OpenSSL verify that the server's certificate is for `name`, a host name or an IP address. Throws.
void require_server_name(boost::asio::ssl::context& context, const std::string& name);

// The reason why the handshake rejected the server's certificate, as a suffix for the error. Empty if it did not.
std::string certificate_problem(const SSL* connection, const std::string& name);

// One context for all members of a client, so that a failover does not have to parse the CA certificates.
class TlsContextCache {
 public:
  std::shared_ptr<boost::asio::ssl::context> get(const std::shared_ptr<const TlsTexts>& texts)
      CONCLAVE_EXCLUDES(mutex_);

 private:
  AnnotatedMutex mutex_;
  std::shared_ptr<const TlsTexts> texts_ CONCLAVE_GUARDED_BY(mutex_);
  std::shared_ptr<boost::asio::ssl::context> context_ CONCLAVE_GUARDED_BY(mutex_);
};

}  // namespace conclave::inline v1::internal
