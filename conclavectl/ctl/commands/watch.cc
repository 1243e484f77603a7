// watch: prints changes of keys, and optionally runs a command for each.
#include "conclave/watch.h"

#include <poll.h>
#include <unistd.h>

#include <cstdlib>
#include <list>
#include <map>

#include "ctl/cli/input.h"
#include "ctl/cli/parser.h"
#include "ctl/cli/words.h"
#include "ctl/commands/fields.h"
#include "ctl/commands/kv.h"
#include "ctl/output/failure.h"
#include "ctl/output/text.h"
#include "ctl/process/child_process.h"

namespace ctl {
namespace {

constexpr std::chrono::milliseconds kProgressCheckInterval{1000};
constexpr std::chrono::milliseconds kInputPollInterval{20};
constexpr std::chrono::seconds kEventCommandKillAfter{2};
constexpr std::size_t kInteractiveWatchesMax = 1000;

std::vector<Command> watch_commands();

const char* event_name(const conclave::Event& event) {
  return event.type == conclave::EventType::kPut ? "PUT" : "DELETE";
}

void run_for_event(const std::vector<std::string>& command, const conclave::Event& event) {
  ChildProcess child(kEventCommandKillAfter);
  const std::map<std::string, std::string> variables = {
      {"ETCD_WATCH_REVISION", std::to_string(number(event.kv.mod_revision))},
      {"ETCD_WATCH_EVENT_TYPE", quote(event_name(event))},
      {"ETCD_WATCH_KEY", quote(event.kv.key)},
      {"ETCD_WATCH_VALUE", quote(event.kv.value)}};
  child.start(command, variables).or_throw();
  bool interrupted = false;
  for (int signal = child.wait(); signal != 0; signal = child.wait()) {
    child.signal(signal);
    interrupted = true;
  }
  if (interrupted) throw Failure(Exit::kInterrupted);
  if (const int code = child.exit_code().value_or(0); code != 0)
    throw Failure(Exit::kError, command[0] + " exited with code " + std::to_string(code));
}

void print_watch_batch(const Context& context, const conclave::WatchBatch& batch,
                       const conclave::ResponseHeader& header) {
  Json events = Json::array();
  FieldPrinter fields(context);
  if (context.fields()) fields.header(header);
  for (const conclave::Event& event : batch.events) {
    if (context.json()) {
      events.push_back(without_empty({{"type", static_cast<int>(event.type)},
                                      {"kv", key_value_json(event.kv)},
                                      {"prev_kv", event.previous ? key_value_json(*event.previous) : Json()}}));
      continue;
    }
    if (context.fields()) {
      fields.plain("Type", event_name(event));
      if (event.previous) fields.key_value(*event.previous, "Prev");
      fields.key_value(event.kv);
      continue;
    }
    print_line(event_name(event));
    if (event.previous) print_key_value(context, *event.previous);
    print_key_value(context, event.kv);
  }
  if (context.json()) {
    print_json({{"Header", header_json(header)},
                {"Events", events},
                {"CompactRevision", 0},
                {"Canceled", false},
                {"Created", false},
                {"CancelReason", ""}});
  }
  flush_output();
}

// The key and the range end come from the arguments before "--", or from etcdctl's variables.
conclave::WatchOptions watch_request(const Arguments& arguments) {
  std::vector<std::string> keys = arguments.positional;
  keys.resize(arguments.dashes.value_or(keys.size()));
  if (const char* key = std::getenv("ETCDCTL_WATCH_KEY"); keys.empty() && key != nullptr && *key != '\0') {
    keys.emplace_back(key);
    if (const char* end = std::getenv("ETCDCTL_WATCH_RANGE_END"); end != nullptr && *end != '\0')
      keys.emplace_back(end);
  }
  if (keys.empty() || keys.size() > 2) throw Failure(Exit::kBadArguments, "watch takes the arguments KEY [RANGE_END]");
  if (arguments.dashes == arguments.positional.size()) throw Failure(Exit::kBadArguments, "a command must follow --");
  if (keys.size() == 2 && arguments.flag("prefix"))
    throw Failure(Exit::kBadArguments, "RANGE_END cannot be combined with --prefix");
  return {.key = keys[0],
          .prefix = arguments.flag("prefix"),
          .range_end = keys.size() == 2 ? keys[1] : "",
          .from = conclave::Revision{arguments.integer("rev")},
          .prev_kv = arguments.flag("prev-kv")};
}

class PrintedWatch {
 public:
  PrintedWatch(Context& context, const conclave::WatchOptions& request, const Arguments& arguments)
      : context_(context),
        watch_(conclave::Watch::open(context.client(), request).or_throw()),
        command_(arguments.positional.begin() +
                     static_cast<std::ptrdiff_t>(arguments.dashes.value_or(arguments.positional.size())),
                 arguments.positional.end()),
        reports_progress_(arguments.flag("progress-notify")) {
    watch_.wait_ready({.timeout = context.options().call_timeout}).or_throw();
    reported_ = watch_.synced();
  }

  // Handles the next revision, and returns false if none arrives in time.
  bool step(std::chrono::milliseconds timeout) {
    const auto batch = watch_.next({.timeout = timeout});
    if (!batch && batch.error().code != conclave::Code::kDeadlineExceeded)
      throw Failure(Exit::kInterrupted, "watch was canceled (" + describe(batch.error()) + ")");
    if (!batch) {
      if (reports_progress_ && watch_.synced() > reported_) print_progress();
      return false;
    }
    if (const auto& gap = batch->gap) {
      throw Failure(Exit::kInterrupted, "watch was canceled: " + gap->reason + "; events after revision " +
                                            std::to_string(number(gap->after)) + " are missing");
    }
    print_watch_batch(context_, *batch, watch_.header());
    reported_ = batch->revision;
    for (const conclave::Event& event : batch->events) {
      if (!command_.empty()) run_for_event(command_, event);
    }
    return true;
  }

  void print_progress() {
    reported_ = watch_.synced();
    if (!context_.json()) print_line("progress notify: " + std::to_string(number(reported_)));
    print_watch_batch(context_, {}, {.revision = reported_});
  }

 private:
  const Context& context_;
  conclave::Watch watch_;
  const std::vector<std::string> command_;
  const bool reports_progress_;
  conclave::Revision reported_{};
};

void handle_watch_line(Context& context, std::string_view line, std::list<PrintedWatch>& watches) {
  static const Command requests{.name = "conclavectl", .subcommands = watch_commands()};
  std::vector<std::string> words = split_words(line);
  if (words.empty()) return;
  words[0] = lower_case(words[0]);
  if (words[0] == "progress") {
    for (PrintedWatch& watch : watches) watch.print_progress();
    return;
  }
  if (words[0] != "watch") throw Failure(Exit::kInvalidInput, "the commands are watch and progress");
  if (watches.size() == kInteractiveWatchesMax) throw Failure(Exit::kInvalidInput, "too many watches");
  const Arguments arguments = parse_command_line(requests, words).arguments;
  watches.emplace_back(context, watch_request(arguments), arguments);
}

// After the end of the input, the watches keep running.
void watch_interactively(Context& context) {
  std::setvbuf(stdin, nullptr, _IONBF, 0);  // poll() does not see buffered lines
  std::list<PrintedWatch> watches;
  pollfd input{.fd = STDIN_FILENO, .events = POLLIN, .revents = 0};
  while (input.fd >= 0 || !watches.empty()) {
    bool busy = false;
    for (PrintedWatch& watch : watches) busy = watch.step(std::chrono::milliseconds(1)) || busy;
    if (poll(&input, 1, busy ? 0 : static_cast<int>(kInputPollInterval.count())) <= 0) continue;
    const auto line = LineReader(stdin, "the input line", kRequestTextBytesMax).next();
    if (!line) input.fd = -1;
    try {
      handle_watch_line(context, line.value_or(""), watches);
    } catch (const Failure& failure) {
      if (isatty(STDIN_FILENO) == 0) throw Failure(Exit::kInvalidInput, failure.what());
      report(failure);
    }
  }
}

void run_watch(Context& context, const Arguments& arguments) {
  context.report_warnings();
  if (!arguments.flag("interactive")) {
    PrintedWatch watch(context, watch_request(arguments), arguments);
    for (;;) watch.step(kProgressCheckInterval);
  }
  if (!arguments.positional.empty() || arguments.given("prefix") || arguments.given("rev") ||
      arguments.given("prev-kv") || arguments.given("progress-notify"))
    throw Failure(Exit::kBadArguments, "with --interactive, keys and watch options belong in the input lines");
  context.client();
  watch_interactively(context);
}

std::vector<Command> watch_commands() {
  return {{.name = "watch",
           .usage = "KEY [RANGE_END] [-- COMMAND...]",
           .max_arguments = kAnyNumber,
           .summary = "Print changes of a key or a range of keys",
           .details = "The watch continues on another member after a failure. If events were compacted away, it ends "
                      "with exit code 5.\n"
                      "COMMAND runs for each event, with ETCD_WATCH_REVISION and the quoted ETCD_WATCH_EVENT_TYPE, "
                      "ETCD_WATCH_KEY and ETCD_WATCH_VALUE in its environment. If it fails, the watch ends.",
           .example = "conclavectl watch app/ --prefix\nconclavectl watch app/config -- systemctl reload app",
           .options = {{.name = "prefix", .help = "Watch the keys that start with KEY"},
                       {.name = "rev", .value = "REVISION", .help = "Start at this revision"},
                       {.name = "prev-kv", .help = "Also print the previous key and value"},
                       {.name = "progress-notify", .help = "Print the revision that an idle watch has reached"},
                       {.name = "interactive",
                        .letter = 'i',
                        .help = "Read \"watch ...\" and \"progress\" lines from standard input"}},
           .run = run_watch}};
}

const Registrar watch_registrar(watch_commands);

}  // namespace
}  // namespace ctl
