// Identifies the host that sent an agent request.
#pragma once

#include <atomic>
#include <string>

#include "conclave/discovery.h"
#include "gateway/support/text.h"

namespace gateway {

// With a gateway on each host, all callers have the same loopback address. It neither distinguishes them nor reaches
// them from another host.
class CallerHosts {
 public:
  // `advertised` is the address of this host, or empty. Throws std::invalid_argument if an instance cannot have it.
  CallerHosts(std::string advertised, Log log);

  // `peer` is the source address of the request.
  std::string address_of(const std::string& peer) const;  // for an instance that registers without one
  std::string name_of(const std::string& peer) const;     // differs between hosts, whichever gateway they use
  void warn_if_unreachable(const conclave::Instance& instance) const;  // logs only the first such instance

 private:
  const std::string advertised_;
  const Log log_;
  mutable std::atomic<bool> warned_ = false;
};

}  // namespace gateway
