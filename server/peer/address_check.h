// etcd's check that a connecting peer's certificate names the address that the connection comes from.
#pragma once

#include <chrono>
#include <functional>
#include <map>
#include <string>

#include "peer/limits.h"
#include "peer/resolver.h"
#include "tls/certificate.h"

namespace peer {

// Network thread only.
class AddressCheck {
 public:
  // A match is looked up again after `lifetime`.
  AddressCheck(boost::asio::io_context& io, Resolver& resolver, Milliseconds lifetime = kAddressMatchLifetime)
      : io_(io), resolver_(resolver), lifetime_(lifetime) {}

  // Succeeds if there are no alternative names, if one is `address` (4 or 16 bytes), if a DNS name resolves to it, or
  // if any reverse name matches a DNS name or wildcard. `done` runs inside this call unless a lookup is needed.
  // While lookups fail or hang, an earlier match of the same names and address stays valid.
  void check(const http::AlternativeNames& names, const std::string& address, std::function<void(const Status&)> done);

 private:
  boost::asio::io_context& io_;
  Resolver& resolver_;
  const Milliseconds lifetime_;
  // Successful lookups. A lookup may take longer than the peer waits; its next attempt finds the result here.
  std::map<std::string, std::chrono::steady_clock::time_point> matched_;
};

}  // namespace peer
