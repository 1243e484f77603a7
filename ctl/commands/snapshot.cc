// snapshot save.
#include <fcntl.h>
#include <unistd.h>

#include <functional>

#include "ctl/backup/snapshot_start.h"
#include "ctl/cli/endpoints.h"
#include "ctl/output/atomic_file.h"
#include "ctl/output/earlier_file.h"
#include "ctl/output/failure.h"
#include "ctl/output/progress.h"
#include "ctl/output/text.h"

namespace ctl {
namespace {

// A scheduled save must not replace the last good backup after the cluster has lost its data.
void keep_newer_snapshot(const AtomicFile& file, std::int64_t revision) {
  const auto start = backup::SnapshotStart::parse(file.previous_start(backup::SnapshotStart::kBytes));
  const auto previous = static_cast<std::int64_t>(start ? start->revision : 0);
  if (keep_if_store_lost_writes(file, previous, revision)) return;
  if (previous == 0 && revision <= 1 && file.previous_is_larger()) file.keep_previous("the store is empty");
}

// The most up-to-date member that responds, and its revision.
std::pair<std::string, conclave::Revision> snapshot_source(Context& context) {
  context.client();  // validates the options
  const std::vector<std::string>& endpoints = context.options().endpoints;
  const auto statuses = query_statuses(context, endpoints);
  std::size_t best = 0;
  for (std::size_t i = 1; i < endpoints.size(); ++i) {
    if (statuses[i] && (!statuses[best] || statuses[i]->raft_applied_index > statuses[best]->raft_applied_index))
      best = i;
  }
  if (!statuses[best]) throw conclave::Exception(statuses[best].error());
  if (statuses[best]->leader_id == 0) warn(endpoints[best] + " has no leader, so its snapshot may lack recent writes");
  return {endpoints[best], statuses[best]->header.revision};
}

// Passes the snapshot to `write`, verifies it, and returns the server's version.
std::string download_snapshot(Context& context, const Arguments& arguments, const std::string& endpoint,
                              const std::stop_token& stop, const std::function<void(std::string_view)>& write) {
  const auto member = conclave::Maintenance::open(context.options(), endpoint).or_throw();
  conclave::SnapshotOptions options{.call = {.stop = stop}};
  if (arguments.given("command-timeout")) options.call.timeout = context.options().call_timeout;
  Progress progress("Saving snapshot");
  progress.update(0, 0);
  std::uint64_t received = 0;
  const auto store = [&](std::string_view bytes, std::uint64_t total) {
    write(bytes);
    progress.update(received += bytes.size(), total);
    return conclave::Status();
  };
  const auto info = member.snapshot(store, options);
  if (!info) throw Failure(exit_code(info.error()), "no snapshot was saved: " + describe(info.error()));
  return info->version;
}

void print_snapshot(Context& context, const Arguments& arguments) {
  if (::fcntl(STDOUT_FILENO, F_GETFD) < 0) throw io_failure("cannot write to standard output");
  if (::isatty(STDOUT_FILENO) == 1)
    throw Failure(Exit::kBadArguments, "cannot write a snapshot to a terminal; redirect the output or name a file");
  // There is no file to remove, so signals keep their default action, which also ends a write to a stalled reader.
  download_snapshot(context, arguments, snapshot_source(context).first, {}, print);
}

void run_snapshot_save(Context& context, const Arguments& arguments) {
  const std::string& path = arguments.positional[0];
  if (path == "-") return print_snapshot(context, arguments);
  const auto [endpoint, revision] = snapshot_source(context);
  const std::stop_token stop = context.stop();
  AtomicFile file(path);
  const std::string version =
      download_snapshot(context, arguments, endpoint, stop, [&file](std::string_view bytes) { file.write(bytes); });
  keep_newer_snapshot(file, number(revision));
  file.commit();
  print_line("Snapshot saved at " + escape(path));
  if (!version.empty()) print_line("Server version " + escape(version));
}

std::vector<Command> snapshot_commands() {
  return {{.name = "snapshot",
           .summary = "Back up the cluster's data",
           .details = "The server program works with saved files: \"conclave snapshot status FILE\" and \"conclave "
                      "snapshot restore FILE\".",
           .subcommands = {
               {.name = "save",
                .usage = "FILE",
                .min_arguments = 1,
                .max_arguments = 1,
                .summary = "Save a snapshot of the most up-to-date endpoint",
                .details = "FILE is replaced only after the download is verified and synced. The download has no time "
                           "limit, unless --command-timeout is set or no data arrives for 5 minutes. With - as FILE, "
                           "the snapshot goes to standard output, and is valid only if the exit code is 0.",
                .example = "conclavectl snapshot save backup.db",
                .output = Output::kFixed,
                .run = run_snapshot_save},
               {.name = "restore", .hidden = true, .refusal = "run \"conclave snapshot restore\" on each member"},
               {.name = "status", .hidden = true, .refusal = "run \"conclave snapshot status\""}}}};
}

const Registrar snapshot_registrar(snapshot_commands);

}  // namespace
}  // namespace ctl
