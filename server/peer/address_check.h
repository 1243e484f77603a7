// etcd's check that a connecting peer's certificate names the address that the connection comes from.
#pragma once

#include <chrono>
#include <functional>
#include <map>
#include <string>

#include "peer/resolver.h"
#include "tls/certificate.h"

namespace peer {

// Network thread only.
class AddressCheck {
 public:
  explicit AddressCheck(Resolver& resolver) : resolver_(resolver) {}

  // Succeeds if there are no alternative names, if one is `address` (4 or 16 bytes), if a DNS name resolves to it, or
  // if any reverse name matches a DNS name or wildcard. `done` runs inside this call unless a lookup is needed.
  void check(const http::AlternativeNames& names, const std::string& address, std::function<void(const Status&)> done);

 private:
  Resolver& resolver_;
  // Recent successful lookups. A lookup may take longer than the peer waits; its next attempt finds the result here.
  std::map<std::string, std::chrono::steady_clock::time_point> matched_;
};

}  // namespace peer
