#include "ctl/cli/context.h"

#include <unistd.h>

#include <algorithm>
#include <utility>

#include "ctl/cli/global_options.h"
#include "ctl/output/failure.h"
#include "ctl/output/text.h"

namespace ctl {
namespace {

void log_call(const conclave::CallReport& call) {
  print_diagnostic("debug: " + std::string(call.method) + " on " + call.endpoint + ": " +
                   (call.error ? to_string(*call.error) : "ok") + ", attempts: " + std::to_string(call.attempts) +
                   ", took " + human_duration(call.duration));
}

conclave::Client open_client(conclave::ClientOptions options) {
  auto client = conclave::Client::open(std::move(options));
  if (!client) throw Failure(Exit::kBadArguments, client.error().message);
  return std::move(*client);
}

}  // namespace

Context::Context(const Arguments& arguments, const CommandPath& path) : arguments_(arguments) {
  const Output output = path.back()->output;
  const std::string& format = arguments.text("write-out");
  if (output == Output::kFixed || format == "simple") return;
  format_ = format == "json" ? Format::kJson : format == "table" ? Format::kTable : Format::kFields;
  if (fields() && !std::ranges::all_of(path, &Command::has_fields))
    throw Failure(Exit::kBadFeature, "this command has no fields output; use -w simple or -w json");
  if (format_ == Format::kTable && output != Output::kJsonAndTable)
    throw Failure(Exit::kBadFeature, "this command has no table output; use -w simple or -w json");
}

void Context::show(const Table& table) const { format_ == Format::kTable ? print_table(table) : print_rows(table); }

void Context::show_with_header(const Table& table) const {
  !arguments_.given("write-out") && ::isatty(STDOUT_FILENO) == 1 ? print_table(table) : show(table);
}

const conclave::ClientOptions& Context::options() {
  if (options_) return *options_;
  conclave::ClientOptions options = read_client_options(arguments_);
  options.quiet = true;  // a short command reports its one error itself
  const bool debug = arguments_.flag("debug");
  if (debug) options.on_call = log_call;
  if (debug) options.log = [](const conclave::LogLine& line) { print_diagnostic("debug: " + line.text); };
  return options_.emplace(std::move(options));
}

void Context::report_warnings() {
  queue_diagnostics();
  if (options().log) return;
  options_.value().log = [](const conclave::LogLine& line) {
    const bool slow_command = line.text.find(": callback took ") != std::string::npos;
    if (line.level != conclave::LogLevel::kInfo && !slow_command) print_diagnostic("conclavectl: " + line.text);
  };
}

const conclave::Client& Context::client() { return client_ ? *client_ : client_.emplace(open_client(options())); }

conclave::Client Context::connect(const std::string& endpoint) {
  conclave::ClientOptions single = options();
  single.endpoints = {endpoint};
  single.follow_members = false;
  return open_client(std::move(single));
}

conclave::ResponseHeader Context::header() { return conclave::last_response_header(); }

std::stop_token Context::stop() {
  options();  // the password prompt must not run under the signal handlers
  return (shutdown_ ? *shutdown_ : shutdown_.emplace()).token();
}

}  // namespace ctl
