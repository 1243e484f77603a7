// undelete: lists the deletions of a range, and restores deleted keys from the history.
#include "ctl/commands/undelete.h"

#include <algorithm>
#include <cctype>
#include <map>

#include "conclave/range_pager.h"
#include "conclave/text.h"
#include "ctl/backup/job_record.h"
#include "ctl/commands/config_output.h"
#include "ctl/commands/kv.h"
#include "ctl/output/failure.h"
#include "ctl/output/progress.h"
#include "ctl/output/text.h"
#include "ctl/transfer/deletions.h"
#include "ctl/transfer/importer.h"
#include "ctl/transfer/page_size.h"

namespace ctl {
namespace {

constexpr std::size_t kUndeleteMemoryMax = 128 << 20;
constexpr std::size_t kUndeleteEntryBytes = 96;  // in addition to the key

Failure history_failure(const std::string& cause) {
  return Failure(Exit::kError,
                 "cannot restore from the history: " + cause + "; compacted keys can only be restored from a backup");
}

conclave::RangeOptions range_at(conclave::RangeOptions range, std::int64_t revision, bool keys_only) {
  range.revision = conclave::Revision{revision};
  range.keys_only = keys_only;
  return range;
}

// Reads at `revision` (0: now), and returns the revision that was read. Throws kOutOfRange if it is compacted.
std::int64_t probe_range(const conclave::Client& client, const conclave::RangeOptions& range, std::int64_t revision) {
  return number(conclave::RangePager(client, range_at(range, revision, true)).next({.limit = 1}).or_throw().revision);
}

// Tests whether keys exist at a revision (0: now), holding one page at a time. Pass the keys in ascending order.
class KeyCursor {
 public:
  KeyCursor(const conclave::Client& client, const conclave::RangeOptions& range, std::int64_t revision)
      : pager_(client, range_at(range, revision, true), conclave::PageRevision::kLatest) {}

  bool contains(const std::string& key) {
    while (!pager_.done() && pager_.position() <= key) page_ = pager_.next().or_throw().kvs;
    return std::ranges::binary_search(page_, key, {}, &conclave::KeyValue::key);
  }

 private:
  conclave::RangePager pager_;
  std::vector<conclave::KeyValue> page_;
};

// A key was deleted in a revision if it exists at the previous one and not at that one. Comparing the two in pages
// needs less memory than the revision's events, so only a span of revisions is replayed.
class Undelete {
 public:
  Undelete(const conclave::Client& client, const conclave::RangeOptions& range, const Deletion& mistake, bool dry_run)
      : client_(client),
        range_(range),
        first_(mistake.first),
        last_(mistake.last),
        dry_run_(dry_run),
        replay_(client, range, first_ == last_ ? last_ + 1 : first_),
        importer_(client, false) {
    if (first_ == last_) parts_[last_] = {range.key, range.range_end};
  }

  // Returns the number of deleted keys, including skipped ones.
  std::uint64_t run(std::int64_t now) {
    probe_range(client_, range_, first_ - 1);
    while (const auto batch = replay_.next(now)) remember(*batch);
    std::uint64_t found = 0;
    PageSize size;
    Progress progress("Restoring", "keys");
    for (const auto& [revision, keys] : parts_) {
      const conclave::RangeOptions part{.key = keys.first, .range_end = keys.second, .call = range_.call};
      conclave::RangePager before(client_, range_at(part, revision - 1, false));
      KeyCursor after(client_, part, revision);
      KeyCursor current(client_, part, 0);
      while (!before.done()) {
        auto page = size.read_page([&](std::int64_t limit) { return before.next({.limit = limit}); }).or_throw();
        now = number(Context::header().revision);
        while (const auto batch = replay_.next(now, false)) remember(*batch);
        for (conclave::KeyValue& kv : page.kvs) {
          if (range_.call.stop.stop_requested()) throw Failure(Exit::kInterrupted, "interrupted");
          if (after.contains(kv.key)) continue;
          ++found;
          const std::string reason = reason_to_skip(kv, revision, current);
          ++(reason.empty() ? planned_ : skipped_[reason]);
          if (dry_run_) print_rows({.rows = {{std::to_string(revision), reason.empty() ? "restore" : reason, kv.key}}});
          if (!dry_run_ && reason.empty()) importer_.add({.kv = std::move(kv)});
        }
        if (!dry_run_) progress.update(found, 0);
      }
    }
    importer_.finish();
    return found;
  }

  std::uint64_t written() const { return importer_.counts().written; }

  std::string summary() const {
    auto skipped = skipped_;
    if (const auto raced = importer_.counts().unchanged + importer_.counts().conflicts) skipped["exists"] += raced;
    std::string text = dry_run_ ? "Would restore " + std::to_string(planned_) : "Restored " + std::to_string(written());
    text += " keys";
    for (const auto& [reason, keys] : skipped) text += "; " + reason + ": " + std::to_string(keys);
    return text;
  }

 private:
  void remember(const conclave::WatchBatch& batch) {
    if (batch.gap) {
      probe_range(client_, range_, number(batch.gap->after));
      throw Failure(Exit::kError, batch.gap->reason + "; restore longer prefixes one at a time");
    }
    const Deletion deletion = summarize_deletion(batch);
    const bool mistaken = deletion.last <= last_;
    if (mistaken) {
      parts_[deletion.last] = {deletion.lowest_key, deletion.highest_key + '\0'};
      bytes_ += kUndeleteEntryBytes + deletion.lowest_key.size() + deletion.highest_key.size();
    }
    for (const conclave::Event& event : batch.events) {
      if (mistaken && event.kv.key > highest_key_) continue;  // no earlier part has this key
      if (last_deleted_.insert_or_assign(event.kv.key, deletion.last).second)
        bytes_ += kUndeleteEntryBytes + event.kv.key.size();
    }
    highest_key_ = std::max(highest_key_, deletion.highest_key);
    if (bytes_ > kUndeleteMemoryMax)
      throw Failure(Exit::kError, "too many deletions to keep in memory; restore longer prefixes one at a time");
  }

  std::string reason_to_skip(const conclave::KeyValue& kv, std::int64_t revision, KeyCursor& current) const {
    if (number(kv.lease) != 0) return "leased";
    if (backup::is_job_record(kv)) return "backup record";  // a stale one could let retention delete good backups
    if (current.contains(kv.key)) return "exists";
    const auto again = last_deleted_.find(kv.key);
    return again != last_deleted_.end() && again->second > revision ? "deleted again" : "";
  }

  const conclave::Client client_;
  const conclave::RangeOptions range_;
  const std::int64_t first_;
  const std::int64_t last_;
  const bool dry_run_;
  DeletionReplay replay_;
  Importer importer_;
  std::map<std::int64_t, std::pair<std::string, std::string>> parts_;  // the key range of each revision to undo
  std::map<std::string, std::int64_t> last_deleted_;                   // for keys that may have been deleted twice
  std::string highest_key_;                                            // of all events so far
  std::size_t bytes_ = 0;                                              // in the two maps
  std::uint64_t planned_ = 0;
  std::map<std::string, std::uint64_t> skipped_;
};

Deletion parse_revisions(const std::string& text) {
  const std::size_t dash = text.find('-', 1);
  const std::int64_t first = parse_number(text.substr(0, dash), "--rev");
  const std::int64_t last = dash == std::string::npos ? first : parse_number(text.substr(dash + 1), "--rev");
  if (first < 2 || last < first) throw Failure(Exit::kBadArguments, "--rev needs 2 <= FIRST <= LAST");
  return {.first = first, .last = last};
}

void show_deletions(Context& context, const conclave::RangeOptions& range, std::int64_t now) {
  DeletionReplay replay(context.client(), range, 1);
  Table table{.header = {"revisions", "keys", "first key", "last key"}, .align_left = true};
  for (const Deletion& one : list_deletions(replay, now))
    table.rows.push_back({one.revisions(), std::to_string(one.keys), one.lowest_key, one.highest_key});
  if (table.rows.empty()) throw history_failure("it has no deletion of these keys");
  context.show_with_header(table);
  print_diagnostic("To preview a restore, add --rev REVISIONS --dry-run");
}

void run_undelete(Context& context, const Arguments& arguments) {
  const bool dry_run = arguments.flag("dry-run");
  const Deletion mistake = arguments.given("rev") ? parse_revisions(arguments.text("rev")) : Deletion{};
  conclave::RangeOptions range = selected_keys(arguments);
  if (range.range_end.empty()) {
    range.range_end = range.prefix || !arguments.given("prefix") ? conclave::prefix_end(range.key) : range.key + '\0';
    range.prefix = false;
  }
  range.call.stop = context.stop();
  const std::int64_t now = probe_range(context.client(), range, 0);
  if (mistake.first == 0) return show_deletions(context, range, now);
  if (mistake.last > now) throw Failure(Exit::kError, "--rev is after the current revision, " + std::to_string(now));

  Undelete undelete(context.client(), range, mistake, dry_run);
  try {
    if (undelete.run(now) == 0)
      throw Failure(Exit::kError, "--rev " + mistake.revisions() + " deleted none of these keys; omit it for a list");
  } catch (const std::exception& error) {
    if (undelete.written() > 0) print_diagnostic(undelete.summary() + " before the error. Repeating is safe.");
    const auto* failed = dynamic_cast<const conclave::Exception*>(&error);
    if (failed == nullptr) throw;
    if (failed->error().code == conclave::Code::kOutOfRange) throw history_failure(failed->error().message);
    // That exit code would promise that nothing was changed.
    if (undelete.written() > 0 && exit_code(failed->error()) == Exit::kBadConnection)
      throw Failure(Exit::kError, describe(failed->error()));
    throw;
  }
  print_line(undelete.summary());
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
