// What a running command needs: the client, the output format and the stop signal.
#pragma once

#include <cstdint>
#include <optional>
#include <stop_token>
#include <string>

#include "conclave/client.h"
#include "conclave/shutdown.h"
#include "ctl/cli/arguments.h"
#include "ctl/cli/command.h"
#include "ctl/output/table.h"

namespace ctl {

enum class Format : std::uint8_t { kSimple, kJson, kTable, kFields };

class Context {
 public:
  // Fails if the command does not support the format, before anything is sent.
  Context(const Arguments& arguments, const CommandPath& path);

  Format format() const { return format_; }
  bool json() const { return format_ == Format::kJson; }
  bool fields() const { return format_ == Format::kFields; }
  bool hex() const { return arguments_.flag("hex"); }
  void show(const Table& table) const;              // with borders for -w table, otherwise as plain rows
  void show_with_header(const Table& table) const;  // likewise, but the default on a terminal is a table

  // The first call of these three may prompt for the password. After it, options() and connect() are thread-safe.
  const conclave::ClientOptions& options();
  // Prints the warnings of clients that are opened afterwards, and calls queue_diagnostics(). For commands that work in
  // the background.
  void report_warnings();
  const conclave::Client& client();                       // for all of --endpoints
  conclave::Client connect(const std::string& endpoint);  // a new client for one member

  // The response header of this thread's latest call.
  static conclave::ResponseHeader header();

  // From the first call on, SIGINT and SIGTERM fire the token instead of ending the program.
  std::stop_token stop();
  int stop_signal() const { return shutdown_ ? shutdown_->signal() : 0; }

 private:
  const Arguments& arguments_;
  Format format_ = Format::kSimple;
  std::optional<conclave::ShutdownSignal> shutdown_;
  std::optional<conclave::ClientOptions> options_;
  std::optional<conclave::Client> client_;
};

}  // namespace ctl
