// console: serves the web console.
#include "console/backend/console.h"

#include <absl/time/time.h>

#include <fstream>
#include <memory>

#include "ctl/cli/context.h"
#include "ctl/output/failure.h"
#include "ctl/output/text.h"
#include "ctl/overview/overview.h"
#include "ctl/process/waiting.h"

namespace ctl {
namespace {

constexpr std::size_t kPemBytesMax = std::size_t{1} << 20U;

std::string read_pem_file(const std::string& path) {
  std::ifstream file(path, std::ios::binary);
  std::string text(kPemBytesMax, '\0');
  file.read(text.data(), static_cast<std::streamsize>(text.size()));
  if (!file.is_open() || file.bad()) throw io_failure("cannot read " + path);
  text.resize(static_cast<std::size_t>(file.gcount()));
  if (!file.eof() || text.find("-----BEGIN") == std::string::npos)
    throw Failure(Exit::kInvalidInput, path + " is not a PEM file");
  return std::string(trim(text)) + "\n";
}

console::ListenOptions read_listen_options(const Arguments& arguments) {
  const std::string address(trim(arguments.text("listen")));
  const std::size_t colon = address.rfind(':');
  if (colon == std::string::npos || colon == 0 || address.find('/') != std::string::npos)
    throw Failure(Exit::kBadArguments, "--listen must be HOST:PORT, such as 127.0.0.1:8080 or 0.0.0.0:8080");
  const std::int64_t port = parse_number(address.substr(colon + 1), "the port of --listen");
  if (port > 65535) throw Failure(Exit::kBadArguments, "the port of --listen must be from 0 to 65535");
  console::ListenOptions listen{.host = address.substr(0, colon), .port = static_cast<std::uint16_t>(port)};
  if (listen.host.starts_with('[') && listen.host.ends_with(']')) listen.host = address.substr(1, colon - 2);
  if (arguments.given("tls-cert") != arguments.given("tls-key"))
    throw Failure(Exit::kBadArguments, "--tls-cert and --tls-key must be used together");
  if (arguments.given("tls-cert")) {
    listen.certificate = read_pem_file(arguments.text("tls-cert"));
    listen.key = read_pem_file(arguments.text("tls-key"));
  }
  return listen;
}

void log_with_time(const std::string& line) {
  print_diagnostic(absl::FormatTime("%FT%TZ ", absl::Now(), absl::UTCTimeZone()) + line);
}

void run_console(Context& context, const Arguments& arguments) {
  if (!console::is_available()) {
    throw Failure(Exit::kBadFeature,
                  "this conclavectl was built without the console; install npm and build with -DCONCLAVE_CONSOLE=ON");
  }
  if (arguments.given("user")) {
    throw Failure(Exit::kBadFeature, arguments.setting("user").origin +
                                         " is not supported by the console: each user logs in in the browser");
  }
  const console::ListenOptions listen = read_listen_options(arguments);
  const std::stop_token stop = context.stop();
  context.client();  // validates the options
  std::vector<std::string> hosts = arguments.list("allow-host");
  for (const std::string& host : hosts) {
    if (host.find_first_of("/*") != std::string::npos)
      throw Failure(Exit::kBadArguments, "--allow-host takes host names such as console.example.com, not " + host);
  }
  hosts.push_back(listen.host);
  Roster roster(context.options().endpoints);
  TrafficSampler traffic(context.options(), roster);
  const auto open_overview = [&roster, &traffic](const conclave::ClientOptions& options) {
    return [overview = std::make_shared<Overview>(options, roster, traffic)] { return overview->read(); };
  };
  const console::Console running({.listen = listen,
                                  .client = context.options(),
                                  .allowed_hosts = std::move(hosts),
                                  .lock_prefixes = arguments.list("lock-prefix"),
                                  .read_only = arguments.flag("read-only"),
                                  .version = CONCLAVE_PROJECT_VERSION,
                                  .open_overview = open_overview,
                                  .outage = [&roster] { return roster.outage(); },
                                  .log = log_with_time});
  const bool uses_tls = !listen.certificate.empty();
  if (!running.server().is_loopback() && !uses_tls)
    warn("other hosts can reach the console without TLS; use --tls-cert and --tls-key, or a proxy with TLS");
  const std::string host = listen.host.find(':') == std::string::npos ? listen.host : "[" + listen.host + "]";
  print_line(std::string("The console is at ") + (uses_tls ? "https://" : "http://") + host + ":" +
             std::to_string(running.server().port()) + "/");
  flush_output();
  wait_for_any({stop});
}

std::vector<Command> console_commands() {
  return {{.name = "console",
           .summary = "Serve the web console",
           .details = "Shows members, services, configuration, locks and keys in a browser, and runs until it is "
                      "interrupted. If the cluster has authentication enabled, each user logs in with their own "
                      "password. Otherwise, everyone who can reach the console has full access.",
           .example = "conclavectl console\n"
                      "conclavectl console --listen 0.0.0.0:8443 --tls-cert console.pem --tls-key console.key "
                      "--allow-host console.example.com",
           .options = {{.name = "listen",
                        .value = "HOST:PORT",
                        .help = "Address to serve on; port 0 chooses a free port",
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
                        .fallback = "locks/,elections/,/locks/,/elections/"}},
           .output = Output::kFixed,
           .run = run_console}};
}

const Registrar console_registrar(console_commands);

}  // namespace
}  // namespace ctl
