#include "ctl/cli/global_options.h"

#include <algorithm>
#include <cstdlib>

#include "ctl/cli/input.h"
#include "ctl/output/failure.h"
#include "ctl/output/text.h"

namespace ctl {
namespace {

// Adds the variable that etcdctl derives from the option's name.
Option from_etcdctl(Option option) {
  std::string variable = "ETCDCTL_" + upper_case(option.name);
  std::ranges::replace(variable, '-', '_');
  option.variables.push_back(variable);
  return option;
}

Option refused_option(const char* name, const char* value, const char* reason, char letter = 0) {
  return from_etcdctl({.name = name, .letter = letter, .value = value, .refusal = reason});
}

// The password with the highest precedence applies, whether it is given directly, in a file or as NAME:PASSWORD.
void read_credentials(const Arguments& arguments, conclave::ClientOptions& options) {
  const auto& user = arguments.setting("user");
  const auto& password = arguments.setting("password");
  const auto& file = arguments.setting("password-file");
  const auto& best = file.source < password.source ? file : password;
  const bool has_password = best.source != Arguments::Source::kDefault;
  if (has_password && file.source == password.source)
    throw Failure(Exit::kBadArguments, password.origin + " and " + file.origin + " cannot be combined");
  options.user = arguments.text("user");
  options.password_file.clear();
  if (options.user.empty()) {
    // An explicit --user="" overrides the credentials in the environment.
    if (has_password && best.source <= user.source) throw Failure(Exit::kBadArguments, best.origin + " needs --user");
    return;
  }
  // As in etcdctl, a name that comes with a separate password may contain a colon.
  const std::size_t colon = user.source == best.source ? std::string::npos : options.user.find(':');
  options.user = options.user.substr(0, colon);
  if (colon != std::string::npos && user.source < best.source) {
    options.password = arguments.text("user").substr(colon + 1);
  } else if (!has_password) {
    options.password = prompt_password("Password: ");
  } else {
    (&best == &file ? options.password_file : options.password) = best.values.back();
  }
}

}  // namespace

std::vector<Option> global_options() {
  constexpr const char* kNoDiscovery = "list the members with --endpoints";
  constexpr const char* kNoKeepalive = "it configures gRPC; conclavectl detects unresponsive members by probing them";
  constexpr const char* kNoSizeLimit = "it configures gRPC; only the server's limits apply";
  return {
      from_etcdctl({.name = "endpoints",
                    .value = "URLS",
                    .help = "Client URLs of members, separated by commas",
                    .fallback = "127.0.0.1:2379",
                    .variables = {"CONCLAVE_ENDPOINTS"}}),
      from_etcdctl({.name = "write-out",
                    .letter = 'w',
                    .value = "FORMAT",
                    .help = "Output format",
                    .fallback = "simple",
                    .choices = {"simple", "json", "table", "fields"}}),
      from_etcdctl({.name = "hex", .help = "Print keys and values, and IDs in JSON and fields, in hexadecimal"}),
      from_etcdctl({.name = "command-timeout",
                    .value = "DURATION",
                    .help = "Deadline of each request, including connecting and failover",
                    .fallback = "5s"}),
      from_etcdctl({.name = "dial-timeout", .value = "DURATION", .help = "Time added to the deadline for connecting"}),
      from_etcdctl({.name = "cacert",
                    .value = "FILE",
                    .help = "CA bundle that verifies the members, instead of the system's",
                    .variables = {"CONCLAVE_CA_FILE"}}),
      from_etcdctl(
          {.name = "cert", .value = "FILE", .help = "Client certificate", .variables = {"CONCLAVE_SDK_CERT_FILE"}}),
      from_etcdctl({.name = "key",
                    .value = "FILE",
                    .help = "Key of the client certificate",
                    .variables = {"CONCLAVE_SDK_KEY_FILE"}}),
      {.name = "tls-server-name", .value = "NAME", .help = "Name to expect in the members' certificates"},
      from_etcdctl({.name = "insecure-transport",
                    .help = "With =false, endpoints without a scheme use https even if no TLS file is given",
                    .fallback = "true"}),
      from_etcdctl({.name = "user",
                    .value = "NAME[:PASSWORD]",
                    .help = "User to log in as; prompts if no password is given",
                    .variables = {"CONCLAVE_USER"}}),
      from_etcdctl({.name = "password", .value = "PASSWORD", .help = "Password of --user; other processes can see it"}),
      {.name = "password-file",
       .value = "FILE",
       .help = "File that contains the password of --user",
       .variables = {"CONCLAVE_PASSWORD_FILE"}},
      {.name = "key-prefix",
       .value = "PREFIX",
       .help = "Namespace that is prepended to all keys and names, as in the SDK",
       .variables = {"CONCLAVE_KEY_PREFIX"}},
      from_etcdctl({.name = "debug", .help = "Log each request to stderr"}),
      {.name = "help", .letter = 'h', .help = "Show the help text of the command"},
      refused_option("insecure-skip-tls-verify", "", "pass the CA with --cacert, and if needed --tls-server-name"),
      refused_option("auth-jwt-token", "TOKEN", "log in with --user or a client certificate"),
      refused_option("discovery-srv", "DOMAIN", kNoDiscovery, 'd'),
      refused_option("discovery-srv-name", "NAME", kNoDiscovery),
      refused_option("insecure-discovery", "", kNoDiscovery),
      refused_option("keepalive-time", "DURATION", kNoKeepalive),
      refused_option("keepalive-timeout", "DURATION", kNoKeepalive),
      refused_option("max-request-bytes", "BYTES", kNoSizeLimit),
      refused_option("max-recv-bytes", "BYTES", kNoSizeLimit),
  };
}

conclave::ClientOptions read_client_options(const Arguments& arguments) {
  if (const char* api = std::getenv("ETCDCTL_API"); api != nullptr && trim(api) == "2")
    throw Failure(Exit::kBadFeature, "ETCDCTL_API=2 is not supported: conclavectl uses the v3 API");
  auto from_environment = conclave::ClientOptions::from_environment();
  if (!from_environment) throw Failure(Exit::kBadArguments, from_environment.error().message);
  conclave::ClientOptions options = std::move(*from_environment);
  options.endpoints = arguments.list("endpoints");
  if (options.endpoints.empty()) throw Failure(Exit::kBadArguments, "--endpoints is empty");
  for (std::string& endpoint : options.endpoints) {
    if (!arguments.flag("insecure-transport") && endpoint.find("://") == std::string::npos)
      endpoint.insert(0, "https://");
  }
  options.key_prefix = arguments.text("key-prefix");
  options.call_timeout = arguments.duration("command-timeout") + arguments.duration("dial-timeout");
  if (options.call_timeout.count() == 0)
    throw Failure(Exit::kBadArguments, arguments.setting("command-timeout").origin + " must be greater than zero");
  options.tls = {.ca_file = arguments.text("cacert"),
                 .cert_file = arguments.text("cert"),
                 .key_file = arguments.text("key"),
                 .server_name = arguments.text("tls-server-name")};
  read_credentials(arguments, options);
  return options;
}

}  // namespace ctl
