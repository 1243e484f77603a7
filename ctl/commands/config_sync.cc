// config sync: mirrors a configuration prefix into a directory, for programs without the SDK.
#include "ctl/commands/config_sync.h"

#include <sys/stat.h>

#include <cctype>
#include <charconv>
#include <filesystem>
#include <memory>

#include "conclave/config.h"
#include "ctl/cli/context.h"
#include "ctl/output/failure.h"
#include "ctl/output/text.h"
#include "ctl/process/waiting.h"
#include "ctl/sync/reload_command.h"
#include "ctl/sync/synced_directory.h"

namespace ctl {
namespace {

mode_t read_sync_mode(const Arguments& arguments) {
  if (!arguments.given("mode")) {
    const mode_t mask = ::umask(0);
    ::umask(mask);
    return (0644 & ~mask) | S_IRUSR;
  }
  const std::string_view text = trim(arguments.text("mode"));
  mode_t mode = 0;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), mode, 8);
  if (error != std::errc() || end != text.data() + text.size() || mode > 0777 || (mode & S_IRUSR) == 0)
    throw Failure(Exit::kBadArguments, "--mode must be an octal mode that lets the owner read, such as 0640");
  return mode;
}

std::optional<conclave::AdoptionOptions> read_sync_adoption(const Arguments& arguments) {
  if (!arguments.given("id") && !arguments.given("label")) return std::nullopt;
  if (arguments.flag("once"))
    throw Failure(Exit::kBadArguments, "--once cannot be used with --id or --label, which need a running process");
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

std::unique_ptr<ReloadCommand> read_reload_command(const Arguments& arguments) {
  const auto timeout = arguments.duration("exec-timeout");
  if (timeout.count() == 0) throw Failure(Exit::kBadArguments, "--exec-timeout must be greater than zero");
  if (!arguments.given("exec")) return nullptr;
  if (trim(arguments.text("exec")).empty()) throw Failure(Exit::kBadArguments, "--exec must not be empty");
  return std::make_unique<ReloadCommand>(arguments.text("exec"), timeout);
}

// Applies sets of keys to the directory, as the reloader's `bind` function: an error rejects the set.
class FileSync {
 public:
  FileSync(std::string prefix, const Arguments& arguments)
      : prefix_(std::move(prefix)),
        path_(arguments.positional[1]),
        command_(read_reload_command(arguments)),
        directory_(path_, prefix_, read_sync_mode(arguments)) {}

  conclave::Result<bool> apply(const conclave::ConfigSet& set) {
    try {
      update(files_of_keys(set), set.revision());
      return true;
    } catch (const Failure& failure) {
      exit_code_ = failure.code();
      return conclave::fail(conclave::Code::kInvalidArgument, failure.what());
    }
  }
  Exit rejection_code() const { return exit_code_; }

 private:
  void update(const SyncFiles& files, conclave::Revision revision) {
    const std::string what = std::to_string(files.size()) + (files.size() == 1 ? " file" : " files") + " in " + path_ +
                             " at revision " + std::to_string(number(revision));
    if (directory_.is_up_to_date(files)) return print_diagnostic("conclavectl: up to date: " + what);
    try {
      directory_.show(files);
      run_command();
      directory_.commit();
    } catch (const Failure&) {
      restore();
      throw;
    }
    print_diagnostic("conclavectl: synced " + what);
  }

  // The command runs again, because its failed run may have stopped the program or loaded part of the files.
  void restore() {
    try {
      if (!directory_.roll_back()) return;
      run_command();
      directory_.commit();
    } catch (const Failure& failure) {
      warn(std::string("while restoring the previous files: ") + failure.what());
    }
  }

  void run_command() {
    if (!command_) return;
    const auto ran = command_->run(
        {{"CONCLAVE_SYNC_DIR", std::filesystem::absolute(path_).string()}, {"CONCLAVE_SYNC_PREFIX", prefix_}});
    if (!ran) throw Failure(Exit::kError, ran.error().message);
  }

  const std::string prefix_;
  const std::string path_;
  const std::unique_ptr<ReloadCommand> command_;
  SyncedDirectory directory_;
  Exit exit_code_ = Exit::kError;
};

// The reloader would wait for an acceptable set, so a rejection cancels it.
void sync_files_once(Context& context, FileSync& files, const std::string& prefix) {
  std::stop_source rejected;
  std::string reason;
  const conclave::AnyStop stop{context.stop(), rejected.get_token()};
  const auto bind = [&](const conclave::ConfigSet& set) {
    auto applied = files.apply(set);
    if (!applied) {
      reason = applied.error().message;
      rejected.request_stop();
    }
    return applied;
  };
  auto reloader = conclave::ConfigReloader<bool>::open(
      context.client(), {.prefix = prefix, .bind = bind, .call = {.stop = stop.token()}});
  if (rejected.stop_requested()) throw Failure(files.rejection_code(), reason);
  (void)std::move(reloader).or_throw();
}

void run_config_sync(Context& context, const Arguments& arguments) {
  std::string prefix = arguments.positional[0];
  if (prefix.empty() || arguments.positional[1].empty())
    throw Failure(Exit::kBadArguments, "PREFIX and DIR must not be empty");
  // As in the other config commands, "config/orders" must not cover "config/orders-eu/".
  const auto last = static_cast<unsigned char>(prefix.back());
  if (last >= 0x80 || std::isalnum(last) != 0) prefix += '/';
  auto adoption = read_sync_adoption(arguments);
  const std::stop_token stop = context.stop();
  FileSync files(prefix, arguments);
  if (arguments.flag("once")) return sync_files_once(context, files, prefix);

  context.report_warnings();
  conclave::Client client = conclave::Client::open(context.options()).or_throw();
  {
    const auto bind = [&files](const conclave::ConfigSet& set) {
      auto applied = files.apply(set);
      // The reloader puts the prefix in front, and expects the name of a key to follow it.
      if (!applied) applied.error().message.insert(0, ": ");
      return applied;
    };
    const auto reloader = conclave::ConfigReloader<bool>::open(
        client, {.prefix = prefix,
                 .bind = bind,
                 .call = {.timeout = std::chrono::milliseconds::max(), .stop = stop},
                 .adoption = std::move(adoption)});
    if (!reloader && !stop.stop_requested()) throw Failure(Exit::kBadArguments, reloader.error().message);
    wait_for_any({stop});
  }
  if (const auto closed = client.close(); !closed)
    warn("cannot remove the adoption report, which will expire with its lease: " + closed.error().message);
}

}  // namespace

Command config_sync_command() {
  return {.name = "sync",
          .usage = "PREFIX DIR",
          .min_arguments = 2,
          .max_arguments = 2,
          .summary = "Keep the files in a directory up to date with a prefix",
          .details =
              "Each key below PREFIX becomes a file in DIR, and all files change at once. Other files in DIR are "
              "never replaced or removed. If the command of --exec fails, the change is rejected: the previous "
              "files are restored and the command runs again. With --id or --label, the instance reports which "
              "release it runs and takes part in canaries.",
          .example = "conclavectl config sync config/nginx/ /etc/nginx/conf.d --exec 'nginx -t && nginx -s reload'",
          .options =
              {{.name = "exec", .value = "COMMAND", .help = "Shell command to run after each change"},
               {.name = "exec-timeout", .value = "DURATION", .help = "Time limit of the command", .fallback = "30s"},
               {.name = "id", .value = "ID", .help = "Report adoption under this instance ID"},
               {.name = "label", .value = "KEY=VALUE", .help = "Report adoption with this label; may be repeated"},
               {.name = "mode", .value = "OCTAL", .help = "Permissions of the files; by default 0644 less the umask"},
               {.name = "once", .help = "Update the files once and exit"}},
          .output = Output::kFixed,
          .run = run_config_sync};
}

}  // namespace ctl
