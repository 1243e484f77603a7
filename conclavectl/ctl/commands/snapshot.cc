// snapshot save.
#include <fcntl.h>
#include <unistd.h>

#include <functional>
#include <utility>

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

struct SnapshotSource {
  std::string endpoint;
  std::int64_t revision = 0;
};

// The member's status, with the revision of a linearizable read. A member that is cut off can still name a leader.
conclave::Result<conclave::MemberStatus> confirmed_status(const conclave::Maintenance& member) {
  auto status = member.status();
  if (!status) return status;
  const auto read = member.client().range({.key = "health", .count_only = true});
  if (!read) return conclave::fail(read.error());
  status->header.revision = read->revision;
  return status;
}

// The most up-to-date member that responds. Without --allow-stale, it has every acknowledged write.
SnapshotSource snapshot_source(Context& context, const Arguments& arguments) {
  context.client();  // validates the options
  const bool allow_stale = arguments.flag("allow-stale");
  const std::vector<std::string>& endpoints = context.options().endpoints;
  const auto statuses =
      allow_stale ? query_statuses(context, endpoints) : query_endpoints(context, endpoints, confirmed_status);
  std::size_t best = 0;
  for (std::size_t i = 1; i < endpoints.size(); ++i) {
    if (statuses[i] && (!statuses[best] || statuses[i]->raft_applied_index > statuses[best]->raft_applied_index))
      best = i;
  }
  const auto& status = statuses[best];
  if (status) return {endpoints[best], number(status->header.revision)};
  const conclave::Error& error = status.error();
  const bool unconfirmed = exit_code(error) == Exit::kBadConnection || error.code == conclave::Code::kDataLoss ||
                           error.detail.cause == conclave::ErrorCause::kMemberCannotServe;  // such as a learner
  if (allow_stale || !unconfirmed) throw conclave::Exception(error);
  throw Failure(exit_code(error), "no endpoint confirmed that its data is current: " + describe(error) +
                                      "; to save a member's state regardless, pass --allow-stale");
}

// Passes the snapshot to `write`, verifies it, and returns the server's version.
std::string download_snapshot(Context& context, const Arguments& arguments, const SnapshotSource& source,
                              const std::stop_token& stop, const std::function<void(std::string_view)>& write) {
  const auto member = conclave::Maintenance::open(context.options(), source.endpoint).or_throw();
  conclave::SnapshotOptions options{.call = {.stop = stop}};
  if (arguments.given("command-timeout")) options.call.timeout = context.options().call_timeout;
  Progress progress("Saving snapshot");
  progress.update(0, 0);
  std::uint64_t received = 0;
  std::string first;
  const auto store = [&](std::string_view bytes, std::uint64_t total) -> conclave::Status {
    if (first.size() < backup::SnapshotStart::kBytes && !arguments.flag("allow-stale")) {
      // A load balancer can route the download to another member than the read.
      first += bytes.substr(0, backup::SnapshotStart::kBytes);
      if (const auto start = backup::SnapshotStart::parse(first);
          start && std::cmp_less(start->revision, source.revision))
        return conclave::fail(conclave::Code::kUnavailable, "the snapshot lacks acknowledged writes");
    }
    write(bytes);
    progress.update(received += bytes.size(), total);
    return {};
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
  download_snapshot(context, arguments, snapshot_source(context, arguments), {}, print);
}

void run_snapshot_save(Context& context, const Arguments& arguments) {
  const std::string& path = arguments.positional[0];
  if (path == "-") return print_snapshot(context, arguments);
  const SnapshotSource source = snapshot_source(context, arguments);
  const std::stop_token stop = context.stop();
  AtomicFile file(path);
  const std::string version =
      download_snapshot(context, arguments, source, stop, [&file](std::string_view bytes) { file.write(bytes); });
  keep_newer_snapshot(file, source.revision);
  file.commit();
  print_line("Snapshot saved at " + escape(path));
  if (!version.empty()) print_line("Server version " + escape(version));
}

std::vector<Command> snapshot_commands() {
  return {
      {.name = "snapshot",
       .summary = "Back up the cluster's data",
       .details = "The server program works with saved files: \"conclave snapshot status FILE\" and \"conclave "
                  "snapshot restore FILE\".",
       .subcommands = {
           {.name = "save",
            .usage = "FILE",
            .min_arguments = 1,
            .max_arguments = 1,
            .summary = "Save a snapshot that has every acknowledged write",
            .details = "FILE is replaced only after the download is verified and synced. The download has no time "
                       "limit, unless --command-timeout is set or no data arrives for 5 minutes. With - as FILE, "
                       "the snapshot goes to standard output, and is valid only if the exit code is 0.",
            .example = "conclavectl snapshot save backup.db",
            .options = {{.name = "allow-stale",
                         .help = "Save the most up-to-date endpoint without a quorum; recent writes may be missing"}},
            .output = Output::kFixed,
            .run = run_snapshot_save},
           {.name = "restore", .hidden = true, .refusal = "run \"conclave snapshot restore\" on each member"},
           {.name = "status", .hidden = true, .refusal = "run \"conclave snapshot status\""}}}};
}

const Registrar snapshot_registrar(snapshot_commands);

}  // namespace
}  // namespace ctl
