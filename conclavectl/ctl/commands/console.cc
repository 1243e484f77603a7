// console: serves the web console.
#include "console/backend/console.h"

#include <csignal>
#include <memory>

#include "ctl/cli/context.h"
#include "ctl/commands/service_options.h"
#include "ctl/commands/serving.h"
#include "ctl/output/failure.h"
#include "ctl/output/text.h"
#include "ctl/overview/overview.h"
#include "ctl/process/waiting.h"
#include "ctl/usage/scan.h"

namespace ctl {
namespace {

constexpr std::size_t kConsoleUsageRowsMax = 100;

void run_console(Context& context, const Arguments& arguments) {
  if (!console::is_available()) {
    throw Failure(Exit::kBadFeature,
                  "this conclavectl was built without the console; install npm and build with -DCONCLAVE_CONSOLE=ON");
  }
  if (arguments.given("user")) {
    throw Failure(Exit::kBadFeature, arguments.setting("user").origin +
                                         " is not supported by the console: each user logs in in the browser");
  }
  const serve::ListenOptions listen = read_listen_options(arguments);
  queue_diagnostics();
  const std::stop_token stop = context.stop();
  std::signal(SIGPIPE, SIG_IGN);  // a closed log must not end the program
  const conclave::ServiceAdmin services = open_service_admin(context, arguments);  // also validates the client options
  Roster roster(context.options().endpoints);
  TrafficSampler traffic(context.options(), roster);
  const auto open_overview = [&roster, &traffic](const conclave::ClientOptions& options) {
    return [overview = std::make_shared<Overview>(options, roster, traffic)] { return overview->read(); };
  };
  const auto scan = [stop, options = context.options()](const conclave::Client& client, const std::string& prefix,
                                                        std::int64_t depth) {
    return usage_json(scan_usage(client, {.connection = options, .prefix = prefix, .depth = depth, .stop = stop}),
                      kConsoleUsageRowsMax);
  };
  const console::Console running({.listen = listen,
                                  .client = context.options(),
                                  .allowed_hosts = read_allowed_hosts(arguments),
                                  .lock_prefixes = arguments.list("lock-prefix"),
                                  .registry_prefix = services.prefix(),
                                  .read_only = arguments.flag("read-only"),
                                  .version = CONCLAVE_PROJECT_VERSION,
                                  .open_overview = open_overview,
                                  .scan_usage = scan,
                                  .outage = [&roster] { return roster.outage(); },
                                  .log = log_with_time});
  warn_if_exposed(running.server(), "console");
  print_banner("The console is at " + running.server().url() + "/");
  wait_for_any({stop});
}

std::vector<Command> console_commands() {
  return {{.name = "console",
           .summary = "Serve the web console",
           .details = "Shows members, services, configuration, locks and keys in a browser, and runs until it is "
                      "interrupted. If the cluster has authentication enabled, each user logs in with their own "
                      "password. Otherwise, everyone who can reach the console has full access.",
           .example = "conclavectl console\n"
                      "conclavectl console --listen :8443 --tls-cert console.pem --tls-key console.key "
                      "--allow-host console.example.com",
           .options = {{.name = "listen",
                        .value = "HOST:PORT",
                        .help = "Address to serve on; :PORT is all addresses, and port 0 a free port",
                        .fallback = "127.0.0.1:8080"},
                       {.name = "read-only", .help = "Refuse all changes"},
                       {.name = "tls-cert", .value = "FILE", .help = "Serve HTTPS with this certificate chain"},
                       {.name = "tls-key", .value = "FILE", .help = "Key of --tls-cert"},
                       {.name = "allow-host",
                        .value = "NAMES",
                        .help = "Host names that browsers may use, besides localhost and IP addresses"},
                       {.name = "lock-prefix",
                        .value = "PREFIXES",
                        .help = "Where the Locks page looks by default",
                        .fallback = "locks/,elections/,/locks/,/elections/"},
                       registry_prefix_option()},
           .output = Output::kFixed,
           .run = run_console}};
}

const Registrar console_registrar(console_commands);

}  // namespace
}  // namespace ctl
