// One connection to a member, used by one exchange at a time. What stands behind it is chosen when the SDK is built
// (CONCLAVE_TRANSPORT): cpprestsdk/ or beast/.
#pragma once

#include <functional>
#include <memory>
#include <string>

#include "http/host.h"
#include "http/transport.h"

namespace conclave::inline v1::internal {

class HttpExchange;

// It closes when the last reference goes. Safe from all threads.
class HttpConnection {
 public:
  virtual ~HttpConnection() = default;
  // Sends the request, and tells the exchange what becomes of it. The first call connects.
  virtual void carry(std::shared_ptr<HttpExchange> exchange) = 0;
  virtual void finish() = 0;                        // the tail of the request may go
  virtual void send(std::string_view /*bytes*/) {}  // see Stream::send
  virtual bool transferring() { return false; }     // see Exchange::transferring
  virtual bool known_open() { return false; }       // an idle one; false if the transport cannot tell
  virtual void close() = 0;                         // the exchange is over, and hears nothing any more
};

// Where the connections of a member lead.
struct Target {
  std::string url = {};
  std::shared_ptr<Host> host = nullptr;
  int port = 0;
  std::string authority = {};                                      // as the URL has it, with the port
  std::string server_name = {};                                    // in the member's certificate
  std::function<std::shared_ptr<const TlsTexts>()> tls = nullptr;  // for each new connection; null: plain HTTP
  std::shared_ptr<TlsContextCache> tls_context = nullptr;
};

class Dialer {
 public:
  virtual ~Dialer() = default;
  virtual std::shared_ptr<HttpConnection> dial() = 0;
};

// Each transport defines these two.
std::unique_ptr<Dialer> make_dialer(Target target);
bool transport_backlogged();  // see Transport::backlogged()

// Returns a member with a connection pool, which gets its connections from the dialer that `make` returns.
std::shared_ptr<Member> make_member(const std::string& url, Credentials credentials,
                                    const std::function<std::unique_ptr<Dialer>(Target)>& make);

}  // namespace conclave::inline v1::internal
