#include "gateway/checks/roster.h"

#include <nlohmann/json.hpp>
#include <tuple>

#include "gateway/checks/results.h"
#include "gateway/support/text.h"

namespace gateway {
namespace {

constexpr const char* kProberPrefix = "/gateway/v1/probers/";
constexpr std::chrono::seconds kProberTtl{5};

std::string prober_key(const conclave::Session& session) {
  return kProberPrefix + std::to_string(number(session.lease()));
}

ProberSite decode_site(const conclave::KeyValue& kv) {
  const nlohmann::json value = parse_json(kv.value);
  return {value.at("host"), probe::Networks::parse(value.at("networks").get<std::string>()).or_throw()};
}

// Part of the format, because gateways of different releases must agree.
std::uint64_t assignment_hash(const std::string& text) {
  std::uint64_t hash = 0;
  for (const unsigned char byte : text) {
    hash = (hash ^ byte) * 0x9e3779b97f4a7c15U;
    hash ^= hash >> 32U;
  }
  return hash;
}

}  // namespace

Roster::Roster(conclave::Client client, ProberSite site)
    : client_(std::move(client)),
      site_(std::move(site)),
      source_(conclave::Informer<ProberSite>::open(
                  client_, {.prefix = kProberPrefix,
                            .decode = decode_site,
                            .reconcile = [](const auto&...) { return conclave::Requeue::done(); }})
                  .or_throw()),
      listed_(source_.snapshot()) {}

void Roster::join(const std::stop_token& stop) {
  if (const std::string key = own_key();
      site_.networks.empty() || (!key.empty() && (listed_.find(key) || listed_.revision() < joined_)))
    return;
  session_.reset();
  const conclave::CallOptions call{.timeout = kProberTtl, .stop = stop};
  require_result_permission(client_, call);
  auto session = conclave::Session::open(client_, {.ttl = kProberTtl, .call = call}).or_throw();
  const nlohmann::json value = {{"host", site_.host}, {"networks", site_.networks.text()}};
  joined_ =
      client_.put(prober_key(session), value.dump(), {.lease = session.lease(), .call = call}).or_throw().revision;
  session_ = std::move(session);
}

// If this fails, the key expires.
void Roster::leave() {
  if (auto session = std::exchange(session_, std::nullopt)) (void)session->close({.timeout = std::chrono::seconds(1)});
}

bool Roster::update() {
  const auto before = std::exchange(listed_, source_.snapshot());
  return before.revision() != listed_.revision() || before.resets() != listed_.resets();
}

std::string Roster::own_key() const { return session_ && session_->held() ? prober_key(*session_) : ""; }

// Rendezvous hashing: a gateway that joins or leaves moves only its own share.
std::string Roster::prober_of(const conclave::Instance& instance, const ActiveCheck& check) const {
  const bool numeric = probe::is_ip_address(instance.address);
  const bool local = probe::is_local_host(instance.address);
  std::tuple<bool, std::uint64_t, std::string> best;
  listed_.for_each([&](const conclave::Informed<ProberSite>& prober) {
    const auto& [host, networks] = prober.value;
    if ((local && host != check.gateway_host) || (numeric && !networks.allows(instance.address))) return;
    // A host name most likely lies in the networks of the gateway that accepted it.
    best = std::max(best, {numeric || networks.text() == check.networks,
                           assignment_hash(prober.key + "/" + instance.service + "/" + instance.id), prober.key});
  });
  return std::get<std::string>(best);
}

}  // namespace gateway
