#include "gateway/dns/warnings.h"

#include <absl/strings/escaping.h>

#include "gateway/dns/message.h"
#include "serve/mutex_lock.h"

namespace gateway::dns {

void Warnings::add(const std::string& message) {
  constexpr std::size_t kMaxMessages = 100;
  const serve::MutexLock lock(mutex_);
  if (const auto now = std::chrono::steady_clock::now(); now >= next_reset_) {
    logged_.clear();
    next_reset_ = now + std::chrono::hours(1);
  }
  if (log_ && logged_.size() < kMaxMessages && logged_.insert(message).second)
    log_(message + (logged_.size() == kMaxMessages ? " (suppressing similar warnings for up to an hour)" : ""));
}

void check_names(const Service& service, const std::string& domain, Warnings& warnings) {
  const auto quote = [](const std::string& text) { return '"' + absl::CHexEscape(text.substr(0, 300)) + '"'; };
  const auto check = [&](const std::string& prefix) {
    const std::string name = prefix + ".service" + domain;
    if (encode_host_name(name)) return true;
    warnings.add("service " + quote(service.name) + ": " + quote(name) + " is not a valid DNS name: expected labels " +
                 "of 1 to 63 letters, digits, '-' or '_', and at most 253 characters; use another name or HTTP");
    return false;
  };
  if (!check(service.name)) return;
  check("_" + service.name + "._tcp");
  for (const std::string& tag : *service.tags)  // Traefik, Fabio and Spring keep settings in tags
    if (tag.find_first_of("=/:") == std::string::npos) check(tag + "." + service.name);
  for (const conclave::Instance& instance : service.list->instances)
    if (in_domain(instance.address, domain))
      warnings.add("service " + quote(service.name) + ": DNS can return only an alias for the address " +
                   quote(instance.address) + ", which is within --domain; register an IP address or another host name");
}

}  // namespace gateway::dns
