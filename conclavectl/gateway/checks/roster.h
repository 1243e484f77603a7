// The gateways that run active checks, and the division of the checks among them.
#pragma once

#include <optional>
#include <stop_token>
#include <string>

#include "conclave/informer.h"
#include "conclave/session.h"
#include "gateway/definition/definition.h"
#include "probe/networks.h"

namespace gateway {

// What a gateway can reach.
struct ProberSite {
  std::string host = {};
  probe::Networks networks = {};
};

// For one thread.
class Roster {
 public:
  Roster(conclave::Client client, ProberSite site);

  // Lists this gateway, unless it is listed or has no networks. Blocks, and throws conclave::Exception.
  void join(const std::stop_token& stop);
  void leave();
  bool update();  // returns whether the list has changed

  std::string own_key() const;  // empty while this gateway must not probe
  // The key of the gateway that runs `check`, or empty if none can. All gateways compute the same.
  std::string prober_of(const conclave::Instance& instance, const ActiveCheck& check) const;

 private:
  const conclave::Client client_;
  const ProberSite site_;
  conclave::Informer<ProberSite> source_;
  conclave::InformerSnapshot<ProberSite> listed_;
  std::optional<conclave::Session> session_;
  conclave::Revision joined_{};
};

}  // namespace gateway
