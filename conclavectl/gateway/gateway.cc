#include "gateway/gateway.h"

#include <sys/resource.h>

#include <algorithm>

#include "gateway/dns/dns_server.h"
#include "gateway/http/dispatcher.h"
#include "gateway/monitor.h"
#include "probe/authorities.h"

namespace gateway {
namespace {

// Raises the limit of open files, and leaves a part of it for DNS, probes and the cluster.
unsigned connection_limit(const GatewayOptions& options) {
  constexpr rlim_t kConnectionsMax = 10000;
  const rlim_t reserved = 2048 + (options.check_networks.empty() ? 0 : kProbesInFlightMax);
  rlimit files{};
  ::getrlimit(RLIMIT_NOFILE, &files);
  const rlimit raised{files.rlim_max, files.rlim_max};
  if (::setrlimit(RLIMIT_NOFILE, &raised) == 0) files = raised;
  const rlim_t limit = std::min(kConnectionsMax, files.rlim_cur - std::min(reserved, files.rlim_cur / 2));
  if (limit < kConnectionsMax)
    options.log("the limit of open files allows only " + std::to_string(limit) + " HTTP connections");
  return static_cast<unsigned>(limit);
}

probe::Networks check_networks(const GatewayOptions& options) {
  auto networks = probe::Networks::parse(options.check_networks);
  if (!networks) throw std::invalid_argument("--check-networks: " + networks.error().message);
  if (!networks->empty() && options.registry_prefix != conclave::ServiceCatalogOptions().prefix)
    throw std::invalid_argument("--check-networks is not supported with --registry-prefix");
  const std::string warning = probe::warning_about_ssl_cert_file();
  if (!networks->empty() && options.check_ca_file.empty() && !warning.empty()) options.log(warning);
  return std::move(*networks);
}

}  // namespace

// Each member uses only those before it.
struct Gateway::Parts {
  Parts(conclave::Client own, const GatewayOptions& options)
      : client(std::move(own)),
        hosts(options.advertised_address, client, options.client.endpoints),
        connections_max(connection_limit(options)),
        waiters(connections_max - connections_max / 5),  // leaves connections for heartbeats
        services(client, {.prefix = options.registry_prefix, .protection = {.keep_for = options.expiry_protection}},
                 [this] { waiters.notify(); }),
        callers(client, options.client, options.anonymous_http ? services.source().prefix() : ""),
        keys(open_key_views(options)),
        prober(
            client, services, {hosts.name_of("127.0.0.1"), check_networks(options)}, options.check_ca_file,
            [this] { return callers.authentication() != Callers::Authentication::kDisabled; }, options.log),
        backend{client, services, keys, callers, hosts, prober, options.log, options.datacenter, options.version},
        monitor(start_monitor(backend, keys, options.anonymous_dns, options.log)),
        dns(dns_options(options)),
        dispatcher(backend, routes(), waiters, options.allowed_hosts, options.log),
        http(options.listen, {.connections_max = connections_max,
                              .header_bytes_max = std::size_t{12} << 10U,
                              .body_bytes_max = kBodyBytesMax,
                              .idle_max = std::chrono::minutes(2),
                              .handle = [this](serve::Exchange exchange) { dispatcher.handle(std::move(exchange)); }}) {
  }
  ~Parts() { dispatcher.stop(); }

  std::deque<KeyView> open_key_views(const GatewayOptions& options) {
    // Without the refresh, a user could still read a secret that was written just after their permission was revoked.
    const KeyView::Hooks hooks{.before_change = [this] { (void)callers.refresh(); },
                               .after_change = [this] { waiters.notify(); },
                               .log = options.log};
    std::deque<KeyView> views;
    for (const std::string& prefix : options.key_prefixes) views.emplace_back(client, prefix, hooks);
    return views;
  }

  DnsOptions dns_options(const GatewayOptions& options) const {
    using Authentication = Callers::Authentication;
    const auto refused = [this, open = options.anonymous_dns] {
      return !open && callers.authentication() == Authentication::kEnabled;
    };
    const auto catalog = [this] {
      return callers.authentication() == Authentication::kUnknown ? nullptr : services.catalog();
    };
    return {.listen = options.dns_listen,
            .domain = options.domain,
            .ttl = options.dns_ttl,
            .catalog = catalog,
            .refused = refused,
            .log = options.log};
  }

  std::vector<Route> routes() const {
    const auto traffic = [this] { return Traffic{dispatcher.responses(), dns.queries(), waiters.size()}; };
    std::vector<Route> all;
    for (const auto& group : {service_routes(), key_routes(), agent_routes(), monitoring_routes(traffic)})
      all.insert(all.end(), group.begin(), group.end());
    return all;
  }

  const conclave::Client client;
  const CallerHosts hosts;
  const unsigned connections_max;
  Waiters waiters;
  ServiceView services;
  Callers callers;
  std::deque<KeyView> keys;
  Prober prober;
  const Backend backend;
  std::jthread monitor;
  DnsServer dns;
  Dispatcher dispatcher;
  serve::HttpServer http;
};

Gateway::Gateway(const conclave::Client& client, const GatewayOptions& options)
    : parts_(std::make_unique<Parts>(client, options)) {}
Gateway::~Gateway() = default;

const serve::HttpServer& Gateway::http() const { return parts_->http; }
const serve::Address& Gateway::dns_address() const { return parts_->dns.address(); }

}  // namespace gateway
