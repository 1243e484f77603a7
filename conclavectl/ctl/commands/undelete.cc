// undelete: lists the deletions of a range, and restores deleted keys from the history.
#include "ctl/commands/undelete.h"

#include <algorithm>
#include <cctype>
#include <map>

#include "conclave/text.h"
#include "ctl/cli/endpoints.h"
#include "ctl/commands/config_output.h"
#include "ctl/commands/kv.h"
#include "ctl/output/atomic_file.h"
#include "ctl/output/failure.h"
#include "ctl/output/progress.h"
#include "ctl/output/text.h"
#include "ctl/transfer/deleted_keys.h"
#include "ctl/transfer/importer.h"

namespace ctl {
namespace {

constexpr std::int64_t kListedDeletionsMax = 10'000;

Failure history_failure(const std::string& cause) {
  return Failure(Exit::kError,
                 "cannot restore from the history: " + cause + "; compacted keys can only be restored from a backup");
}

Deletion parse_revisions(const std::string& text) {
  const std::size_t dash = text.find('-', 1);
  const std::int64_t first = parse_number(text.substr(0, dash), "--rev");
  const std::int64_t last = dash == std::string::npos ? first : parse_number(text.substr(dash + 1), "--rev");
  if (first < 2 || last < first) throw Failure(Exit::kBadArguments, "--rev needs 2 <= FIRST <= LAST");
  return {.first = first, .last = last};
}

void show_deletions(Context& context, const conclave::RangeOptions& range, std::int64_t now, std::int64_t limit) {
  if (limit < 1 || limit > kListedDeletionsMax)
    throw Failure(Exit::kBadArguments, "--limit must be from 1 to " + std::to_string(kListedDeletionsMax));
  DeletionReplay replay(context.client(), range, 1);
  Table table{.header = {"revisions", "keys", "first key", "last key"}, .align_left = true};
  for (const Deletion& one : list_deletions(replay, now, limit))
    table.rows.push_back({one.revisions(), std::to_string(one.keys), one.lowest_key, one.highest_key});
  if (table.rows.empty()) throw history_failure("it has no deletion of these keys");
  context.show_with_header(table);
  print_diagnostic("To preview a restore, add --rev REVISIONS --dry-run");
}

struct UndeleteTally {
  std::uint64_t keys = 0;
  std::int64_t growth_bytes = 0;  // of the database, estimated
  std::map<std::string, std::uint64_t> skipped;

  // Returns true unless the key is skipped.
  bool add(const conclave::KeyValue& kv, const std::string& skip) {
    ++(skip.empty() ? keys : skipped[skip]);
    if (skip.empty()) growth_bytes += (std::ssize(kv.key) + std::ssize(kv.value) + 64) * 5 / 4;
    return skip.empty();
  }
  std::string summary(const std::string& verb) const {
    std::string text = verb + " " + std::to_string(keys) + " keys";
    for (const auto& [reason, count] : skipped) text += "; " + reason + ": " + std::to_string(count);
    return text;
  }
};

// How far a restore may grow the database. Nothing if even a copy of all data would fit. From 75% of the quota, members
// may compact the very history that it reads, and at 100% all writes stop.
std::optional<std::int64_t> room_for_restore(Context& context) {
  for (const auto& status : query_statuses(context, context.options().endpoints)) {
    if (!status || status->quota_bytes <= 0) continue;
    const std::int64_t quota = status->quota_bytes;
    const std::int64_t used = status->database_bytes_in_use;
    const std::int64_t room = std::max(quota / 4 * 3 - used, std::clamp<std::int64_t>(quota - used, 0, quota / 100));
    if (room < used) return room;
  }
  return std::nullopt;
}

std::string lack_of_room(const UndeleteTally& tally) {
  return "restoring about " + human_bytes(tally.growth_bytes) +
         " would take the database near its quota, where the history can be compacted and writes can stop. Add --save "
         "FILE, then run conclavectl compaction, and then conclavectl import FILE";
}

void preview_restore(Context& context, const conclave::RangeOptions& range, const Deletion& mistake) {
  UndeleteTally tally;
  for_each_deleted_key(context.client(), range, mistake, [&](auto& kv, std::int64_t revision, const std::string& skip) {
    print_rows({.rows = {{std::to_string(revision), tally.add(kv, skip) ? "restore" : skip, kv.key}}});
  });
  print_line(tally.summary("Would restore"));
  if (const auto room = room_for_restore(context); room && tally.growth_bytes > *room) warn(lack_of_room(tally));
}

void save_deleted(Context& context, const conclave::RangeOptions& range, const Deletion& mistake,
                  const std::string& path) {
  UndeleteTally tally;
  AtomicFile file(path);
  file.write(export_header_line(conclave::Revision{mistake.first - 1}, ""));
  for_each_deleted_key(context.client(), range, mistake, [&](auto& kv, std::int64_t, const std::string& skip) {
    if (tally.add(kv, skip)) file.write(export_key_line({.kv = std::move(kv)}));
  });
  file.write(export_end_line(tally.keys));
  file.commit(AtomicFile::Existing::kRefuse);  // an earlier file may be the only copy of its keys
  print_line(tally.summary("Saved"));
}

void restore_deleted(Context& context, const conclave::RangeOptions& range, const Deletion& mistake) {
  UndeleteTally tally;
  if (const auto room = room_for_restore(context)) {
    for_each_deleted_key(context.client(), range, mistake,
                         [&](auto& kv, auto, const auto& skip) { tally.add(kv, skip); });
    if (tally.growth_bytes > *room) throw Failure(Exit::kError, "nothing was restored: " + lack_of_room(tally));
    tally = {};
  }
  Importer importer(context.client(), /*overwrite=*/false);
  const auto summary = [&tally, &counts = importer.counts()] {
    tally.keys = counts.written;
    if (const auto raced = counts.unchanged + counts.conflicts) tally.skipped["exists"] += raced;
    if (counts.too_large != 0) tally.skipped["too large"] = counts.too_large;
    return tally.summary("Restored");
  };
  try {
    Progress progress("Restoring", "keys");
    for_each_deleted_key(context.client(), range, mistake, [&](auto& kv, std::int64_t, const std::string& skip) {
      if (tally.add(kv, skip)) importer.add({.kv = std::move(kv)});
      progress.update(tally.keys, 0);
    });
    importer.finish();
  } catch (const std::exception& error) {
    if (importer.counts().written == 0) throw;
    print_diagnostic(summary() + " before the error. Repeating is safe.");
    const auto* failed = dynamic_cast<const conclave::Exception*>(&error);
    // That exit code would promise that nothing was changed.
    if (failed != nullptr && exit_code(failed->error()) == Exit::kBadConnection)
      throw Failure(Exit::kError, describe(failed->error()));
    throw;
  }
  print_line(summary());
  if (importer.counts().too_large != 0) throw Failure(Exit::kError, too_large_message(importer.counts()));
}

void run_undelete(Context& context, const Arguments& arguments) {
  if (arguments.given("save") && (!arguments.given("rev") || arguments.flag("dry-run")))
    throw Failure(Exit::kBadArguments, "--save needs --rev, and cannot be combined with --dry-run");
  if (arguments.given("limit") && arguments.given("rev"))
    throw Failure(Exit::kBadArguments, "--limit applies to the list of deletions, and cannot be combined with --rev");
  const Deletion mistake = arguments.given("rev") ? parse_revisions(arguments.text("rev")) : Deletion{};
  conclave::RangeOptions range = selected_keys(arguments);
  if (range.range_end.empty()) {
    range.range_end = range.prefix || !arguments.given("prefix") ? conclave::prefix_end(range.key) : range.key + '\0';
    range.prefix = false;
  }
  range.call.stop = context.stop();
  const std::int64_t now = probe_range(context.client(), range, 0);
  if (mistake.first == 0) return show_deletions(context, range, now, arguments.integer("limit"));
  if (mistake.last > now) throw Failure(Exit::kError, "--rev is after the current revision, " + std::to_string(now));

  try {
    if (arguments.given("save")) return save_deleted(context, range, mistake, arguments.text("save"));
    arguments.flag("dry-run") ? preview_restore(context, range, mistake) : restore_deleted(context, range, mistake);
  } catch (const conclave::Exception& failed) {
    if (failed.error().code == conclave::Code::kOutOfRange) throw history_failure(failed.error().message);
    throw;
  }
}

// Unlike shell_word(), this also covers the empty string and bytes that a terminal cannot show.
std::string pasteable_word(const std::string& text) {
  if (escape(text) == text) return text.empty() ? "''" : shell_word(text);
  std::string word = "$'";
  for (const unsigned char byte : text) {
    const bool plain = std::isalnum(byte) != 0 || byte == '/';
    word += plain ? std::string(1, static_cast<char>(byte)) : "\\x" + pad_left(hex_id(byte), 2, '0');
  }
  return word + '\'';
}

std::vector<Command> undelete_commands() {
  return {{.name = "undelete",
           .usage = "KEY [RANGE_END]",
           .min_arguments = 1,
           .max_arguments = 2,
           .summary = "List recent deletions, or restore deleted keys from the history",
           .details = "KEY alone is a prefix. Without --rev, lists the deletions and changes nothing. A restore skips "
                      "keys that had a lease or were written after the delete. It is not atomic, and can be repeated.",
           .example = "conclavectl undelete app/\nconclavectl undelete app/ --rev 1207 --dry-run\n"
                      "conclavectl undelete app/ --rev 1207",
           .options = {{.name = "rev", .value = "FIRST[-LAST]", .help = "Restore the keys deleted in these revisions"},
                       {.name = "dry-run", .help = "Print what would happen to each key, and change nothing"},
                       {.name = "save",
                        .value = "FILE",
                        .help = "Write the keys to a new file for import, instead of restoring them"},
                       {.name = "limit", .value = "COUNT", .help = "List this many deletions", .fallback = "20"},
                       {.name = "prefix", .help = "Select the keys that start with KEY; the default"},
                       {.name = "from-key", .help = "Select KEY and all keys after it"}},
           .output = Output::kFixed,
           .run = run_undelete}};
}

const Registrar undelete_registrar(undelete_commands);

}  // namespace

std::string undelete_command_line(Context& context, const Arguments& arguments, const std::string& revisions) {
  // Values from the environment are included, because a variable may have been set for this command only.
  const conclave::ClientOptions& options = context.options();
  std::string line = "conclavectl --endpoints=" + pasteable_word(join(options.endpoints, ","));
  for (const std::string name : {"cacert", "cert", "key", "tls-server-name", "key-prefix"}) {
    if (arguments.given(name)) line += " --" + name + "=" + pasteable_word(arguments.text(name));
  }
  if (arguments.given("user")) line += " --user=" + pasteable_word(options.user);
  if (!options.password_file.empty()) line += " --password-file=" + pasteable_word(options.password_file);
  line += " undelete";
  if (!revisions.empty()) line += " --rev " + revisions;
  if (arguments.flag("from-key")) line += " --from-key";
  if (std::ranges::any_of(arguments.positional, [](const std::string& key) { return key.starts_with('-'); }))
    line += " --";
  for (const std::string& key : arguments.positional) line += " " + pasteable_word(key);
  return line;
}

}  // namespace ctl
