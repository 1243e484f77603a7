// gateway: serves the registry to programs without the SDK.
#include "gateway/gateway.h"

#include <csignal>
#include <stdexcept>

#include "ctl/cli/context.h"
#include "ctl/commands/service_options.h"
#include "ctl/commands/serving.h"
#include "ctl/output/failure.h"
#include "ctl/output/text.h"
#include "ctl/process/waiting.h"

namespace ctl {
namespace {

// Not split at commas, which Spring uses in the names of profiles.
std::vector<std::string> read_kv_prefixes(const Arguments& arguments) {
  std::vector<std::string> prefixes;
  if (!arguments.given("kv-prefix")) return prefixes;
  for (const std::string& value : arguments.setting("kv-prefix").values) {
    std::string& prefix = prefixes.emplace_back(trim(value));
    if (prefix.empty() || prefix == "/" || prefix.ends_with('*') || prefix.find("/,") != std::string::npos)
      throw Failure(Exit::kBadArguments, "--kv-prefix takes one prefix such as config/, and can be repeated");
    if (!prefix.ends_with('/')) prefix += '/';  // "config" must not expose "config-secrets/"
  }
  return prefixes;
}

std::string read_check_networks(const Arguments& arguments) {
  std::string networks;
  if (!arguments.given("check-networks")) return networks;
  for (const std::string& value : arguments.setting("check-networks").values)
    networks.append(networks.empty() ? "" : ",").append(trim(value));
  return networks;
}

std::chrono::seconds read_dns_ttl(const Arguments& arguments) {
  const auto ttl = arguments.duration("dns-ttl");
  if (ttl.count() < 0 || ttl.count() % 1000 != 0 || ttl > std::chrono::hours(24))
    throw Failure(Exit::kBadArguments, "--dns-ttl must be whole seconds, from 0s to 24h");
  return std::chrono::duration_cast<std::chrono::seconds>(ttl);
}

void run_gateway(Context& context, const Arguments& arguments) try {
  context.report_warnings();
  const std::stop_token stop = context.stop();
  std::signal(SIGPIPE, SIG_IGN);  // a closed log must not end the program
  const gateway::GatewayOptions options{
      .client = context.options(),
      .listen = read_listen_options(arguments),
      .allowed_hosts = read_allowed_hosts(arguments),
      .dns_listen = read_listen_address(arguments, "dns-listen"),
      .domain = std::string(trim(arguments.text("domain"))),
      .dns_ttl = read_dns_ttl(arguments),
      .datacenter = std::string(trim(arguments.text("datacenter"))),
      .advertised_address = std::string(trim(arguments.text("advertise-address"))),
      .check_networks = read_check_networks(arguments),
      .check_ca_file = arguments.given("check-cacert") ? arguments.text("check-cacert") : "",
      .registry_prefix = open_service_admin(context, arguments).prefix(),
      .expiry_protection = arguments.duration("expiry-protection"),
      .key_prefixes = read_kv_prefixes(arguments),
      .anonymous_dns = arguments.flag("anonymous-dns"),
      .anonymous_http = arguments.flag("anonymous-http"),
      .version = CONCLAVE_PROJECT_VERSION,
      .log = log_with_time};
  if (options.datacenter.empty()) throw Failure(Exit::kBadArguments, "--datacenter must not be empty");
  const gateway::Gateway running(context.client(), options);
  warn_if_exposed(running.http(), "gateway");
  print_banner("The gateway is at " + running.http().url() + "/, with DNS at " + running.dns_address().text());
  wait_for_any({stop});
} catch (const std::invalid_argument& error) {
  throw Failure(Exit::kBadArguments, error.what());
}

std::vector<Command> gateway_commands() {
  return {
      {.name = "gateway",
       .summary = "Serve the registry through DNS, Prometheus and Consul's API",
       .details = "Lets programs without the SDK find and register services, and runs until it is interrupted. If the "
                  "cluster has authentication enabled, --user is the gateway's own user, and each HTTP caller sends "
                  "USER:PASSWORD as its Consul token.",
       .example = "conclavectl gateway --kv-prefix config/\n"
                  "dig @127.0.0.1 -p 8600 orders.service.conclave SRV",
       .options =
           {{.name = "listen",
             .value = "HOST:PORT",
             .help = "Address for HTTP; :PORT is all addresses, and port 0 a free port",
             .fallback = "127.0.0.1:8500"},
            {.name = "dns-listen",
             .value = "HOST:PORT",
             .help = "Address for DNS over UDP and TCP",
             .fallback = "127.0.0.1:8600"},
            {.name = "domain", .value = "NAME", .help = "DNS domain", .fallback = "conclave"},
            {.name = "dns-ttl", .value = "DURATION", .help = "How long DNS responses may be cached", .fallback = "1s"},
            {.name = "datacenter", .value = "NAME", .help = "Name that Consul's clients see", .fallback = "dc1"},
            {.name = "advertise-address",
             .value = "HOST",
             .help = "Address of instances that register from localhost without one; by default, this host's "
                     "address on the route to the cluster"},
            {.name = "check-networks",
             .value = "CIDR,...",
             .help = "Run the HTTP, TCP and gRPC checks of instances in these networks; can be repeated"},
            {.name = "check-cacert",
             .value = "FILE",
             .help = "Also trust these authorities in checks with TLS; by default, those in SSL_CERT_FILE"},
            registry_prefix_option(),
            {.name = "expiry-protection",
             .value = "DURATION",
             .help = "Longest time to serve instances that expired together or in an outage; 0s turns that off",
             .fallback = "60s"},
            {.name = "kv-prefix", .value = "PREFIX", .help = "Serve these keys at /v1/kv/; can be repeated"},
            {.name = "anonymous-dns", .help = "Serve DNS although authentication is enabled"},
            {.name = "anonymous-http", .help = "Let HTTP callers without credentials read service records"},
            {.name = "tls-cert", .value = "FILE", .help = "Serve HTTPS with this certificate chain"},
            {.name = "tls-key", .value = "FILE", .help = "Key of --tls-cert"},
            {.name = "allow-host",
             .value = "NAMES",
             .help = "Host names that clients may use, besides localhost and IP addresses"}},
       .output = Output::kFixed,
       .run = run_gateway}};
}

const Registrar gateway_registrar(gateway_commands);

}  // namespace
}  // namespace ctl
