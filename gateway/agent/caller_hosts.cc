#include "gateway/agent/caller_hosts.h"

#include <absl/strings/escaping.h>
#include <sys/utsname.h>

#include <stdexcept>
#include <utility>

#include "conclave/service_record.h"

namespace gateway {
namespace {

bool is_loopback_address(const std::string& address) { return address.starts_with("127.") || address == "::1"; }

}  // namespace

CallerHosts::CallerHosts(std::string advertised, Log log) : advertised_(std::move(advertised)), log_(std::move(log)) {
  if (advertised_.empty()) return;
  const auto record = conclave::encode_service_record({.id = "a", .service = "a", .address = advertised_, .port = 1});
  if (!record) throw std::invalid_argument("--advertise-address must be a host name or an IP address, without a port");
}

std::string CallerHosts::address_of(const std::string& peer) const {
  return is_loopback_address(peer) && !advertised_.empty() ? advertised_ : peer;
}

std::string CallerHosts::name_of(const std::string& peer) const {
  if (!is_loopback_address(peer) || !advertised_.empty()) return address_of(peer);
  utsname system{};
  ::uname(&system);
  return peer + "@" + absl::CHexEscape(system.nodename);
}

void CallerHosts::warn_if_unreachable(const conclave::Instance& instance) const {
  if (!advertised_.empty() || !is_loopback_address(instance.address) || warned_.exchange(true)) return;
  log_("other hosts cannot reach the instance " + excerpt(instance.id) + " at " + excerpt(instance.address) +
       "; register it with another Address, or start the gateway with --advertise-address");
}

}  // namespace gateway
