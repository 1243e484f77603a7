#include "cmd/restore_command.h"

#include <algorithm>
#include <charconv>
#include <cstdio>
#include <string>
#include <string_view>
#include <vector>

#include "base/world.h"
#include "cmd/component_options.h"
#include "cmd/etcd_files.h"
#include "cmd/status_command.h"
#include "config/initial_cluster.h"
#include "config/parse.h"
#include "member/snapshots/restore.h"

extern char** environ;

namespace {

constexpr const char* kUsage =
    "usage: conclave snapshot restore FILE [--data-dir DIR] [--name NAME] [--initial-cluster NAME=URL,...]\n"
    "           [--initial-advertise-peer-urls URL,...] [--initial-cluster-token TOKEN] [--wal-dir DIR]\n"
    "           [--bump-revision NUMBER --mark-compacted] [--skip-hash-check] [--config-file FILE]\n\n"
    "Creates the data directory for a member of a new cluster from a snapshot (`conclavectl snapshot save`)\n"
    "of Conclave or of etcd 3.4 to 3.7. Keys keep their history and revisions; leases, users and roles are kept too.\n"
    "The new cluster skips all revisions that the old one can have used, so that fencing tokens keep rising.\n"
    "A snapshot of etcd continues at its own revision.\n"
    "Restore every member from the same file, then start them with the same flags.\n"
    "The data directory must be absent or empty, and --wal-dir must hold no log.\n"
    "The server's environment variables apply. If a restore is interrupted, run it again.\n\n"
    "  --config-file      take the name, directories and cluster settings from the member's file\n"
    "  --bump-revision    add exactly NUMBER to the revision instead; 0 keeps it\n"
    "  --mark-compacted   compact up to the new revision, so that clients reload; required if NUMBER is above 0\n"
    "  --skip-hash-check  accept a file from a data directory (snap/*.snap, or etcd's member/snap/db),\n"
    "                     which has no SHA-256 trailer\n";

struct Command {
  member::Restoring what;
  bool mark_compacted = false;
  std::vector<const char*> rest;  // the server's flags, behind the program's name
};

Result<bool> read_switch(std::string_view name, std::string_view value, bool has_value) {
  if (!has_value || value == "true") return true;
  if (value == "false") return false;
  return fail(Code::kInvalidArgument,
              "--" + std::string(name) + ": " + std::string(value) + " is neither true nor false");
}

Result<Command> read_command(int argc, const char* const* argv) {
  Command command;
  command.rest.push_back(argv[0]);
  for (int i = 3; i < argc; ++i) {
    const std::string_view argument = argv[i];
    if (!argument.starts_with('-')) {
      // The value of a server's flag before it, or the file.
      const bool is_value = command.rest.size() > 1 && std::string_view(command.rest.back()).starts_with('-') &&
                            std::string_view(command.rest.back()).find('=') == std::string_view::npos;
      if (is_value) {
        command.rest.push_back(argv[i]);
      } else if (command.what.file.empty()) {
        command.what.file = argument;
      } else {
        return fail(Code::kInvalidArgument,
                    "expected one snapshot file, got an extra argument: " + std::string(argument));
      }
      continue;
    }
    const std::string_view flag = argument.substr(argument.starts_with("--") ? 2 : 1);
    const size_t equals = flag.find('=');
    const bool has_value = equals != std::string_view::npos;
    const std::string_view name = flag.substr(0, equals);
    std::string_view value = has_value ? flag.substr(equals + 1) : std::string_view();
    if (name == "skip-hash-check") {
      TRY_ASSIGN(const bool skip, read_switch(name, value, has_value));
      command.what.check_hash = !skip;
    } else if (name == "mark-compacted") {
      TRY_ASSIGN(command.mark_compacted, read_switch(name, value, has_value));
    } else if (name == "bump-revision") {
      if (!has_value && i + 1 < argc) value = argv[++i];
      int64_t& bump = command.what.bump_revision.emplace();
      const auto [end, error] = std::from_chars(value.data(), value.data() + value.size(), bump);
      constexpr int64_t kBumpMax = int64_t{1} << 60;
      if (error != std::errc() || end != value.data() + value.size() || bump < 0 || bump > kBumpMax) {
        return fail(Code::kInvalidArgument, "--bump-revision: expected a number from 0 to 2^60");
      }
    } else {
      command.rest.push_back(argv[i]);
    }
  }
  if (command.what.file.empty()) return fail(Code::kInvalidArgument, "snapshot restore requires exactly one argument");
  if ((command.what.bump_revision.value_or(0) > 0) != command.mark_compacted) {
    return fail(Code::kInvalidArgument, "--mark-compacted required if --bump-revision > 0, and not allowed otherwise");
  }
  return command;
}

// Validates the file before anything is written, if it is etcd's.
Status convert_if_etcds(member::Restoring& what) {
  const auto hash = what.check_hash ? member::SavedHash::kNeeded : member::SavedHash::kIgnored;
  TRY_ASSIGN(auto converter, open_etcd_snapshot(real_disk(), what.file, hash));
  if (!converter) return {};
  for (const std::string& warning : converter->summary().warnings) {
    std::fprintf(stderr, "conclave: warning: %s\n", warning.c_str());
  }
  what.converted = std::move(converter);
  return {};
}

Status restore(Command& command, member::RestoredFolder* restored, std::string* data_dir) {
  TRY_ASSIGN(auto parsed, config::parse(static_cast<int>(command.rest.size()), command.rest.data(), environ));
  // A member's settings may still say how it joined or survived the old cluster.
  parsed.options.existing = false;
  if (parsed.options.force_new_cluster) {
    parsed.warnings.push_back("remove --force-new-cluster before starting the member, or it drops the other members");
  }
  TRY(refuse_etcd_directory(parsed.options, parsed.warnings));
  TRY(config::check_first_start(parsed.options, config::addresses_of, parsed.warnings));
  for (const std::string& warning : parsed.warnings) std::fprintf(stderr, "conclave: %s\n", warning.c_str());
  *data_dir = parsed.options.data_dir;
  TRY(convert_if_etcds(command.what));
  TRY_ASSIGN(*restored, member::restore(real_world(), member_options(parsed.options), command.what));
  return {};
}

void explain_revisions(const member::Restoring& what, long long revision) {
  if (what.jumps()) {
    std::fputs("conclave: when the cluster starts, its revision jumps ahead, so that fencing tokens keep rising\n",
               stderr);
  } else if (!what.converted) {
    std::fprintf(
        stderr,
        "conclave: warning: the cluster continues at revision %lld. If clients have seen a later one, they can "
        "miss watch events, and fencing tokens can repeat. To prevent this, restore without --bump-revision "
        "and --mark-compacted\n",
        revision);
  } else if (what.bump_revision.value_or(0) == 0) {
    std::fprintf(stderr,
                 "conclave: the cluster continues at etcd's revision %lld. Resource versions and fencing tokens stay "
                 "valid if etcd accepted no write after this snapshot. If it did, those writes are lost; restore with "
                 "--bump-revision 1000000000 --mark-compacted, so that no revision is used twice\n",
                 revision);
  }
}

}  // namespace

int snapshot_command(int argc, const char* const* argv) {
  const std::string_view verb = argc > 2 ? argv[2] : "";
  const auto asks_help = [](std::string_view argument) { return argument == "--help" || argument == "-h"; };
  const bool help = std::any_of(argv + 2, argv + argc, asks_help);
  if (help || (verb != "restore" && verb != "status")) {
    FILE* out = help ? stdout : stderr;
    if (verb != "status") std::fputs(kUsage, out);
    if (verb != "status" && verb != "restore") std::fputs("\n", out);
    if (verb != "restore") std::fputs(kStatusUsage, out);
    return help ? 0 : 1;
  }
  if (verb == "status") return status_command(real_disk(), argc, argv);
  auto command = read_command(argc, argv);
  member::RestoredFolder restored;
  std::string data_dir;
  const Status done = command ? restore(*command, &restored, &data_dir) : Status(fail(command.error()));
  if (!done) {
    std::fprintf(stderr, "conclave: %s\n", done.error().message.c_str());
    return 1;
  }
  std::printf("restored %s into %s: revision %lld, member %llx of cluster %llx\n", command->what.file.c_str(),
              data_dir.c_str(), static_cast<long long>(restored.revision),
              static_cast<unsigned long long>(restored.member_id),
              static_cast<unsigned long long>(restored.cluster_id));
  if (!restored.has_writes) {
    std::fputs("conclave: warning: this is a snapshot of an empty store; if data is missing, restore an earlier one\n",
               stderr);
  }
  explain_revisions(command->what, restored.revision);
  return 0;
}
