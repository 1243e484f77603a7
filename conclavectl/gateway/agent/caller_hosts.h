// Identifies the host that sent an agent request.
#pragma once

#include <string>
#include <thread>
#include <vector>

#include "conclave/client.h"
#include "serve/route_finder.h"

namespace gateway {

// With a gateway on each host, all callers have the same loopback address. It neither distinguishes them nor reaches
// them from another host.
class CallerHosts {
 public:
  // `advertised` is the address of this host, or empty for its address on the route to the cluster. Throws
  // std::invalid_argument if an instance cannot have it.
  CallerHosts(std::string advertised, conclave::Client client, std::vector<std::string> endpoints);

  // `peer` is the source address of the request.
  std::string address_of(const std::string& peer) const;  // as far as the route is known; does not block
  // For an instance that registers without an address. Blocks, and throws if it cannot determine the route.
  std::string find_address_of(const std::string& peer) const;
  std::string name_of(const std::string& peer) const;  // differs between hosts, whichever gateway they use

 private:
  conclave::Status find_route(const std::stop_token& stop) const;

  const std::string advertised_;
  const conclave::Client client_;
  const std::vector<std::string> endpoints_;
  mutable serve::RouteFinder route_;
  std::jthread first_search_;  // for address_of(), before any registration
};

}  // namespace gateway
