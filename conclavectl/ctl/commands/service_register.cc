// service register: keeps a program's instance record in the cluster for as long as the program runs.
#include "ctl/commands/service_register.h"

#include <absl/cleanup/cleanup.h>

#include <algorithm>
#include <atomic>
#include <csignal>
#include <future>
#include <set>
#include <utility>

#include "conclave/registry.h"
#include "ctl/cli/context.h"
#include "ctl/commands/metrics_server.h"
#include "ctl/commands/service_options.h"
#include "ctl/output/failure.h"
#include "ctl/output/text.h"
#include "ctl/process/child_process.h"
#include "ctl/process/waiting.h"
#include "probe/authorities.h"
#include "probe/runner.h"

namespace ctl {
namespace {

using namespace std::chrono_literals;

void read_service_address(const std::string& text, conclave::ServiceOptions& service) {
  const std::size_t colon = text.rfind(':');
  std::string host = text.substr(0, colon);
  const bool bracketed = host.starts_with('[') && host.ends_with(']');
  if (bracketed) host = host.substr(1, host.size() - 2);
  if (colon == std::string::npos || (!bracketed && host.find_first_of(":/") != std::string::npos))
    throw Failure(Exit::kBadArguments, "ADDRESS must be HOST:PORT or [IPV6]:PORT, not \"" + text + "\"");
  const std::int64_t port = parse_number(text.substr(colon + 1), "the port of ADDRESS");
  if (port < 1 || port > 65535) throw Failure(Exit::kBadArguments, "the port of ADDRESS must be from 1 to 65535");
  service.address = host;
  service.port = static_cast<std::uint16_t>(port);
}

// `addresses` are the last known ones of `host`.
conclave::Health probe_once(const std::string& host, const probe::Target& target, std::vector<std::string>& addresses,
                            const std::stop_token& stop = {}) {
  std::promise<probe::Outcome> result;
  auto future = result.get_future();
  probe::Runner runner(std::nullopt);
  runner.start(
      host, target, [&](const probe::Outcome& outcome) { result.set_value(outcome); }, addresses);
  while (future.wait_for(50ms) == std::future_status::timeout)
    if (stop.stop_requested()) return conclave::Health::critical("cancelled");
  const probe::Outcome outcome = future.get();
  if (!outcome.addresses.empty() || outcome.kind == probe::Outcome::Kind::kNoAddress) addresses = outcome.addresses;
  return outcome.health;
}

conclave::HealthCheck read_health_check(const Arguments& arguments) {
  if (!arguments.given("check")) return {};
  const auto interval = arguments.duration("check-interval");
  const auto timeout = arguments.duration("check-timeout");
  if (interval.count() == 0 || timeout.count() == 0)
    throw Failure(Exit::kBadArguments, "--check-interval and --check-timeout must be greater than zero");
  const probe::Target target{.url = arguments.text("check"), .timeout = timeout};
  const auto host = probe::validate(target);
  if (!host) throw Failure(Exit::kBadArguments, "--check: " + host.error().message);
  if (const std::string warning = probe::warning_about_ssl_cert_file(); !warning.empty())
    print_diagnostic("conclavectl: " + warning);
  return {.check = [host = *host, target,
                    addresses = std::vector<std::string>()]() mutable { return probe_once(host, target, addresses); },
          .every = interval,
          .timeout = std::chrono::milliseconds::max()};  // the probe has its own
}

// A check that blocks until the service's port accepts a connection or `stop` fires, and passes from then on. The
// registry stores no record before the first result of a check.
conclave::HealthCheck wait_for_port(const Arguments& arguments, const conclave::ServiceOptions& service,
                                    std::atomic<bool>& waiting, const std::stop_token& stop) {
  // The runner takes only the port from the URL.
  const probe::Target target{.url = "tcp://localhost:" + std::to_string(service.port),
                             .timeout = arguments.duration("check-timeout")};
  if (const auto valid = probe::validate(target); !valid)
    throw Failure(Exit::kBadArguments, "--check-timeout: " + valid.error().message);
  const std::string notice = "conclavectl: " + service.service + ": waiting for " + arguments.positional[1] +
                             " to accept a TCP connection (use --no-wait for UDP, or if this host cannot reach it): ";
  // A program that cannot bind an occupied port soon exits. Its registration would take the port from the owner.
  std::vector<std::string> none;
  const bool occupied = probe_once(service.address, {target.url, 200ms}, none) == conclave::Health::passing();
  if (occupied)
    print_diagnostic(
        "conclavectl: " + service.service + ": " + arguments.positional[1] +
        " accepts connections before the command has started; waiting 5 s in case it cannot bind the port");
  return {.check =
              [host = service.address, target, notice, occupied, &waiting, stop] {
                if (occupied && waiting && !wait_unless_stopped(5s, stop))
                  return conclave::Health::critical("cancelled");
                std::vector<std::string> addresses;
                std::set<std::string> reported;
                for (auto pause = 20ms; waiting; pause = std::min(2 * pause, 500ms)) {
                  const conclave::Health health = probe_once(host, target, addresses, stop);
                  if (health.level == conclave::HealthLevel::kPassing) break;
                  if (!stop.stop_requested() && reported.insert(health.reason).second)
                    print_diagnostic(notice + health.reason);
                  if (!wait_unless_stopped(pause, stop)) return health;
                }
                waiting = false;
                return conclave::Health::passing();
              },
          .timeout = std::chrono::milliseconds::max()};
}

conclave::ServiceOptions read_service(const Arguments& arguments) {
  conclave::ServiceOptions service{
      .service = arguments.positional[0],
      .id = arguments.text("id"),
      .version = arguments.text("version"),
      .zone = arguments.text("zone"),
      .weight = static_cast<int>(std::min<std::int64_t>(arguments.integer("weight"), 65536)),
      .health = read_health_check(arguments),
      .tags = read_tags(arguments)};
  read_service_address(arguments.positional[1], service);
  for (const std::string& entry : arguments.setting("meta").values) {
    if (!arguments.given("meta")) break;
    const std::size_t equals = entry.find('=');
    if (equals == 0 || equals == std::string::npos)
      throw Failure(Exit::kBadArguments, "--meta must be KEY=VALUE, not \"" + entry + "\"");
    service.metadata[entry.substr(0, equals)] = entry.substr(equals + 1);
  }
  return service;
}

void log_registration(const std::string& name, conclave::RegistrationState state, const std::string& why) {
  using State = conclave::RegistrationState;
  static const std::map<State, std::string> texts = {
      {State::kRegistering, "not registered, retrying"},
      {State::kRegistered, "registered"},
      {State::kDisplaced, "replaced until the newer instance with the same ID is gone"},
      {State::kDraining, "draining"},
      {State::kGone, "deregistered"}};
  print_diagnostic("conclavectl: " + name + ": " + texts.at(state) +
                   (state == State::kRegistering && !why.empty() ? ": " + why : ""));
}

void run_service_register(Context& context, const Arguments& arguments) {
  const std::vector<std::string> command(arguments.positional.begin() + 2, arguments.positional.end());
  if (arguments.dashes ? *arguments.dashes != 2 || command.empty() : !command.empty())
    throw Failure(Exit::kBadArguments, "expected NAME and ADDRESS, then optionally \"--\" and a command");
  const auto drain_time = arguments.duration("drain-time");
  const auto kill_after = arguments.duration("kill-after");
  std::signal(SIGPIPE, SIG_IGN);  // a closed log must not end the program
  conclave::ServiceOptions service = read_service(arguments);
  std::atomic<bool> waiting = !command.empty() && !arguments.given("check") && !arguments.flag("no-wait");
  std::stop_source withdrawn;
  if (waiting) service.health = wait_for_port(arguments, service, waiting, withdrawn.get_token());
  std::atomic<bool> registered{false};
  service.on_state = [name = service.service, &registered, last = conclave::RegistrationState::kRegistering](
                         auto state, const std::string& why) mutable {
    if (state == conclave::RegistrationState::kRegistered) registered = true;
    // A repeated state is a refusal, which the client has logged.
    if (std::exchange(last, state) != state && registered) log_registration(name, state, why);
  };
  // An outage of the cluster does not keep the program from starting, so it has to show in the log.
  context.report_warnings();
  const std::stop_token stop = context.stop();
  const conclave::Client client = conclave::Client::open(context.options()).or_throw();
  const auto metrics = serve_client_metrics(arguments, client);
  conclave::Registry registry(client, {.ttl = std::chrono::seconds(arguments.integer("ttl"))});
  auto added = registry.add(std::move(service));
  if (!added) throw Failure(Exit::kBadArguments, added.error().message);
  // Keeps a program that is ending from being registered late. Does not wait for the cluster, which may be down.
  const auto withdraw = [&] {
    (void)added->close({.timeout = 1ms});
    withdrawn.request_stop();
  };
  const absl::Cleanup on_failure = withdraw;  // ~Registration() waits for the check

  int code = 0;
  if (command.empty()) {
    wait_for_any({stop});
  } else if (ChildProcess child(kill_after); !stop.stop_requested()) {
    child.start(command, {{"CONCLAVE_SERVICE_ID", added->id()}}).or_throw();
    while (const int signal = child.wait()) {
      // Callers move to other instances while the program still serves. close() below reports a failure.
      if (added->state() == conclave::RegistrationState::kRegistered) {
        (void)added->drain({.grace = drain_time, .idle = [&] { return child.exit_code().has_value(); }});
      } else {
        withdraw();
      }
      child.signal(signal);
    }
    code = child.exit_code().value_or(1);
  }
  if (added->state() == conclave::RegistrationState::kRegistered) registered = true;
  if (waiting) withdraw();
  if (const auto closed = registry.close(); !closed)
    warn("cannot deregister the instance, which will expire with its lease: " + closed.error().message);
  if (!registered && command.empty()) throw Failure(Exit::kError, "the instance was never registered");
  if (!registered) {
    warn("the command ended before the instance was registered" +
         (waiting ? ", while waiting for " + arguments.positional[1] : ""));
  }
  if (code != 0) throw Failure(static_cast<Exit>(code));
}

}  // namespace

Command service_register_command() {
  return {
      .name = "register",
      .usage = "NAME ADDRESS [-- COMMAND...]",
      .min_arguments = 2,
      .max_arguments = kAnyNumber,
      .summary = "Register an instance for as long as a command runs",
      .details =
          "ADDRESS is the HOST:PORT that callers use. COMMAND starts even if the cluster is down, and its exit "
          "code is passed on. Without --check, the instance is registered once ADDRESS accepts a TCP connection. "
          "On SIGTERM, the instance is drained before COMMAND gets the signal. Without COMMAND, the instance is "
          "registered at once, and stays until conclavectl is interrupted.",
      .example =
          "conclavectl service register web 10.0.0.7:8000 --check http://localhost:8000/ -- python3 -m http.server",
      .options = {{.name = "check", .value = "URL", .help = "Health check: an http, https, tcp, grpc or grpcs URL"},
                  {.name = "check-interval", .value = "DURATION", .help = "Time between checks", .fallback = "2s"},
                  {.name = "check-timeout", .value = "DURATION", .help = "Deadline of one check", .fallback = "2s"},
                  {.name = "drain-time",
                   .value = "DURATION",
                   .help = "Time for callers to move away before COMMAND gets SIGTERM",
                   .fallback = "2s"},
                  {.name = "id", .value = "ID", .help = "Instance ID; by default, a unique one"},
                  {.name = "kill-after",
                   .value = "DURATION",
                   .help = "Time between SIGTERM and SIGKILL for processes that outlive a terminated COMMAND",
                   .fallback = "2s"},
                  {.name = "meta", .value = "KEY=VALUE", .help = "Metadata entry; may be repeated"},
                  {.name = "metrics-listen", .value = "HOST:PORT", .help = "Serve Prometheus metrics at this address"},
                  {.name = "no-wait", .help = "Do not wait for ADDRESS: it is UDP, or unreachable from this host"},
                  {.name = "tag", .value = "TEXT", .help = "Tag of the instance; may be repeated"},
                  {.name = "ttl",
                   .value = "SECONDS",
                   .help = "Time after which a crashed or disconnected instance is removed",
                   .fallback = "10"},
                  {.name = "version", .value = "TEXT", .help = "Version of the instance"},
                  {.name = "weight", .value = "NUMBER", .help = "Share of the requests, 0 to 65535", .fallback = "100"},
                  {.name = "zone", .value = "NAME", .help = "Zone of the instance"}},
      .output = Output::kFixed,
      .run = run_service_register};
}

}  // namespace ctl
