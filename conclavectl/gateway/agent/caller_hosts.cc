#include "gateway/agent/caller_hosts.h"

#include <absl/strings/escaping.h>
#include <sys/utsname.h>

#include <stdexcept>
#include <utility>

#include "base/pause.h"
#include "conclave/cluster_admin.h"
#include "conclave/service_record.h"
#include "probe/networks.h"

namespace gateway {

CallerHosts::CallerHosts(std::string advertised, conclave::Client client, std::vector<std::string> endpoints)
    : advertised_(std::move(advertised)), client_(std::move(client)), endpoints_(std::move(endpoints)) {
  if (advertised_.empty()) {
    first_search_ = std::jthread([this](const std::stop_token& stop) {
      while (!find_route(stop) && wait_unless_stopped(std::chrono::seconds(5), stop)) continue;
    });
  } else if (!conclave::encode_service_record({.id = "a", .service = "a", .address = advertised_, .port = 1})) {
    throw std::invalid_argument("--advertise-address must be a host name or an IP address, without a port");
  }
}

// The endpoint may be a member or proxy on this host, so only the members' URLs show that the cluster is all local.
conclave::Status CallerHosts::find_route(const std::stop_token& stop) const {
  if (route_.source_address().empty()) route_.choose(endpoints_, stop);
  if (!route_.source_address().empty()) return {};
  const auto members = conclave::ClusterAdmin(client_).members({.serializable = true, .call = {.stop = stop}});
  if (!members) return conclave::fail(members.error());
  std::vector<std::string> urls;
  for (const auto kind : {&conclave::ClusterMember::client_urls, &conclave::ClusterMember::peer_urls})
    for (const auto& member : *members) urls.insert(urls.end(), (member.*kind).begin(), (member.*kind).end());
  if (route_.choose(urls, stop)) return {};
  return conclave::fail(conclave::Code::kUnavailable,
                        "cannot resolve the cluster's members to find this host's address; "
                        "set Address, or start the gateway with --advertise-address");
}

std::string CallerHosts::address_of(const std::string& peer) const {
  if (!probe::is_local_host(peer)) return peer;
  const std::string own = advertised_.empty() ? route_.source_address() : advertised_;
  return own.empty() ? peer : own;
}

std::string CallerHosts::find_address_of(const std::string& peer) const {
  if (probe::is_local_host(peer) && advertised_.empty()) find_route({}).or_throw();
  return address_of(peer);
}

std::string CallerHosts::name_of(const std::string& peer) const {
  if (!probe::is_local_host(peer) || !advertised_.empty()) return address_of(peer);
  utsname system{};
  ::uname(&system);
  return peer + "@" + absl::CHexEscape(system.nodename);
}

}  // namespace gateway
