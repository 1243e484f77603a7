// config sync: mirrors a configuration prefix into a directory, for programs without the SDK.
#include "ctl/commands/config_sync.h"

#include <sys/stat.h>

#include <cctype>
#include <charconv>
#include <csignal>
#include <filesystem>
#include <future>
#include <memory>
#include <optional>

#include "conclave/config.h"
#include "ctl/cli/context.h"
#include "ctl/commands/metrics_server.h"
#include "ctl/output/failure.h"
#include "ctl/output/text.h"
#include "ctl/process/waiting.h"
#include "ctl/sync/file_sync.h"

namespace ctl {
namespace {

// As in the other config commands, "config/orders" must not cover "config/orders-eu/".
std::string complete_sync_prefix(const std::string& prefix) {
  const auto last = static_cast<unsigned char>(prefix.empty() ? '/' : prefix.back());
  return last >= 0x80 || std::isalnum(last) != 0 ? prefix + '/' : prefix;
}

mode_t read_sync_mode(const Arguments& arguments) {
  const bool decrypts = arguments.given("identity");
  if (!arguments.given("mode")) return decrypts ? S_IRUSR | S_IWUSR : existing_file_mode(arguments.positional[1]);
  const std::string_view text = trim(arguments.text("mode"));
  mode_t mode = 0;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), mode, 8);
  if (error != std::errc() || end != text.data() + text.size() || mode > 0777 || (mode & S_IRUSR) == 0)
    throw Failure(Exit::kBadArguments, "--mode must be an octal mode that lets the owner read, such as 0640");
  if (decrypts && (mode & S_IRWXO) != 0)
    throw Failure(Exit::kBadArguments, "with --identity, --mode must not give access to all users; try 0640");
  return mode;
}

std::optional<conclave::AdoptionOptions> read_sync_adoption(const Arguments& arguments) {
  if (arguments.flag("once") || arguments.flag("no-adoption")) {
    if (!arguments.given("id") && !arguments.given("label")) return std::nullopt;
    throw Failure(Exit::kBadArguments, "--id and --label cannot be used with --once or --no-adoption");
  }
  conclave::AdoptionOptions adoption{.id = arguments.text("id")};
  if (!arguments.given("label")) return adoption;
  for (const std::string& label : arguments.setting("label").values) {
    const std::size_t equals = label.find('=');
    if (equals == 0 || equals == std::string::npos)
      throw Failure(Exit::kBadArguments, "--label must be KEY=VALUE, not \"" + label + "\"");
    const std::string_view text = label;
    adoption.labels[std::string(trim(text.substr(0, equals)))] = trim(text.substr(equals + 1));
  }
  return adoption;
}

std::optional<ReloadCommand> read_reload_command(const Arguments& arguments, const std::string& prefix) {
  const auto timeout = arguments.duration("exec-timeout");
  if (timeout.count() == 0) throw Failure(Exit::kBadArguments, "--exec-timeout must be greater than zero");
  if (!arguments.given("exec")) return std::nullopt;
  if (trim(arguments.text("exec")).empty()) throw Failure(Exit::kBadArguments, "--exec must not be empty");
  const std::string directory = std::filesystem::absolute(arguments.positional[1]);
  return ReloadCommand(arguments.text("exec"), timeout,
                       {{"CONCLAVE_SYNC_DIR", directory}, {"CONCLAVE_SYNC_PREFIX", prefix}});
}

void log_sync_rejection(conclave::Revision revision, const conclave::Error& why) {
  print_diagnostic("conclavectl: configuration of revision " + std::to_string(number(revision)) + " is not usable: " +
                   why.message + (why.code == conclave::Code::kUnavailable ? "; retrying" : "; waiting for a change"));
}

// Logs the SDK's warnings, except those that log_sync_rejection() replaces.
conclave::Client open_sync_client(Context& context) {
  context.report_warnings();
  conclave::ClientOptions options = context.options();
  options.log = [log = options.log](const conclave::LogLine& line) {
    if (!line.text.starts_with("configuration of revision ") &&
        !line.text.starts_with("configuration: there are no keys"))
      log(line);
  };
  return conclave::Client::open(std::move(options)).or_throw();
}

conclave::ConfigOptions<bool> read_sync_source(const Arguments& arguments, const std::string& prefix) {
  conclave::ConfigOptions<bool> options{.prefix = prefix, .identity_file = arguments.text("identity")};
  options.adoption = read_sync_adoption(arguments);
  if (arguments.given("identity") && options.identity_file.empty())
    throw Failure(Exit::kBadArguments, "--identity must not be empty");
  if (arguments.given("inherits")) options.inherits = arguments.setting("inherits").values;
  for (std::string& layer : options.inherits) layer = complete_sync_prefix(layer);
  // FileSync decides whether there may be no files, but only the reloader sees that one of several layers is empty.
  options.allow_empty = options.inherits.empty() || arguments.flag("allow-empty");
  if (!options.inherits.empty()) {
    options.cache_file = std::filesystem::path(arguments.positional[1]) / kSyncStateDirectory / "layers";
    options.start_from_cache = false;
  }
  return options;
}

// The reloader would wait for an acceptable set, so a rejection cancels it.
void sync_files_once(Context& context, FileSync& files, conclave::ConfigOptions<bool> options) {
  std::stop_source rejected;
  std::string reason;
  const auto unbound = std::make_shared<std::promise<std::string>>();  // a rejection that precedes `bind`
  const conclave::AnyStop stop{context.stop(), rejected.get_token()};
  options.call.stop = stop.token();
  options.on_rejected = [rejected, unbound](conclave::Revision, const conclave::Error& why) mutable {
    if (rejected.stop_requested()) return;
    unbound->set_value(why.message);
    rejected.request_stop();
  };
  options.bind = [&](const conclave::ConfigSet& set) {
    auto applied = files.apply(set);
    if (!applied) {
      reason = applied.error().message;
      rejected.request_stop();
    }
    return applied;
  };
  const bool is_plain = options.inherits.empty() && options.identity_file.empty();
  const conclave::Client client = is_plain ? context.client() : open_sync_client(context);
  auto reloader = conclave::ConfigReloader<bool>::open(client, std::move(options));
  if (!reason.empty()) throw Failure(files.rejection_code(), reason);
  if (!reloader && rejected.stop_requested()) throw Failure(Exit::kError, unbound->get_future().get());
  (void)std::move(reloader).or_throw();
}

void run_config_sync(Context& context, const Arguments& arguments) {
  const std::string prefix = complete_sync_prefix(arguments.positional[0]);
  if (prefix.empty() || arguments.positional[1].empty())
    throw Failure(Exit::kBadArguments, "PREFIX and DIR must not be empty");
  if (arguments.flag("once") && arguments.given("metrics-listen"))
    throw Failure(Exit::kBadArguments, "--metrics-listen cannot be used with --once");
  conclave::ConfigOptions<bool> options = read_sync_source(arguments, prefix);
  const std::stop_token stop = context.stop();
  FileSync files({.prefix = prefix,
                  .inherits = options.inherits,
                  .path = arguments.positional[1],
                  .command = read_reload_command(arguments, prefix),
                  .mode = read_sync_mode(arguments),
                  .decrypts = arguments.given("identity"),
                  .allow_empty = arguments.flag("allow-empty"),
                  .once = arguments.flag("once")});
  if (arguments.flag("once")) return sync_files_once(context, files, std::move(options));

  std::signal(SIGPIPE, SIG_IGN);  // a closed log must not end the program
  conclave::Client client = open_sync_client(context);
  {
    const auto metrics = serve_client_metrics(arguments, client);
    options.bind = [&files](const conclave::ConfigSet& set) {
      auto applied = files.apply(set);
      // The reloader puts the prefix in front, and expects the name of a key to follow it.
      if (!applied) applied.error().message.insert(0, ": ");
      return applied;
    };
    options.on_rejected = log_sync_rejection;
    options.call = {.timeout = std::chrono::milliseconds::max(), .stop = stop};
    options.recheck = [&files] { return files.recheck(); };
    const auto reloader = conclave::ConfigReloader<bool>::open(client, std::move(options));
    if (!reloader && !stop.stop_requested()) throw Failure(Exit::kBadArguments, reloader.error().message);
    wait_for_any({stop});
  }
  if (const auto closed = client.close(); !closed)
    warn("cannot remove the adoption report, which will expire with its lease: " + closed.error().message);
}

}  // namespace

Command config_sync_command() {
  return {
      .name = "sync",
      .usage = "PREFIX DIR",
      .min_arguments = 2,
      .max_arguments = 2,
      .summary = "Keep the files in a directory up to date with a prefix",
      .details =
          "Each key below PREFIX becomes a file in DIR, and all files change at once. Other files in DIR are "
          "never replaced or removed. If the command of --exec fails, the change is rejected: the previous "
          "files are restored and the command runs again, unless it exited with 75 to report that it "
          "has not touched the program. Local failures are retried. A prefix without keys is "
          "rejected. Unless --once is given, the instance reports which "
          "release it runs and takes part in canaries.",
      .example =
          "conclavectl config sync config/nginx/ /etc/nginx/conf.d --exec '"
          "nginx -t || exit 75; nginx -s reload || nginx'",
      .options =
          {{.name = "allow-empty", .help = "Accept a prefix or layer without keys, and remove its files"},
           {.name = "exec", .value = "COMMAND", .help = "Shell command to run after each change"},
           {.name = "exec-timeout", .value = "DURATION", .help = "Time limit of the command", .fallback = "30s"},
           {.name = "id", .value = "ID", .help = "Report adoption under this instance ID"},
           {.name = "identity",
            .value = "FILE",
            .help = "Decrypt each key NAME.age into NAME with these keys of age-keygen"},
           {.name = "inherits", .value = "PREFIX", .help = "A lower layer; repeatable, and later ones win"},
           {.name = "label", .value = "KEY=VALUE", .help = "Report adoption with this label; may be repeated"},
           {.name = "metrics-listen", .value = "HOST:PORT", .help = "Serve Prometheus metrics at this address"},
           {.name = "mode",
            .value = "OCTAL",
            .help = "Permissions of the files; by default unchanged, and 0600 in a new directory or with --identity"},
           {.name = "no-adoption", .help = "Write no report, and take no canary"},
           {.name = "once", .help = "Update the files once and exit"}},
      .output = Output::kFixed,
      .run = run_config_sync};
}

}  // namespace ctl
