#include "member/backup/backup_directory.h"

#include <algorithm>
#include <charconv>
#include <ctime>
#include <format>
#include <optional>

#include "base/log.h"
#include "base/text.h"
#include "member/data/generation.h"
#include "member/snapshots/saved_snapshot.h"
#include "snapshot/reader.h"

namespace member {
namespace {

constexpr uint64_t kRollbackCountMask = 0xffff;

std::string backup_name(const BackupDirectory::Entry& entry) {
  const std::string history = entry.history == 0 ? "" : hex_text(entry.history) + "-";
  return std::format("backup-{:x}-{:06}-{}{:%Y%m%dT%H%M%SZ}.snap", entry.member_id, entry.number, history,
                     std::chrono::sys_seconds(entry.time));
}

std::optional<BackupDirectory::Entry> parse_backup_name(const std::string& name) {
  const char* rest = name.data() + (name.find('-') + 1);
  const auto field = [&](int base) -> uint64_t {  // 0 if absent
    uint64_t value = 0;
    const char* end = std::from_chars(rest, name.data() + name.size(), value, base).ptr;
    if (*end != '-') return 0;
    rest = end + 1;
    return value;
  };
  BackupDirectory::Entry entry{.member_id = field(16), .number = field(10), .history = field(16)};
  std::tm utc{};
  if (strptime(rest, "%Y%m%dT%H%M%SZ", &utc) == nullptr) return std::nullopt;
  entry.time = std::chrono::seconds(timegm(&utc));
  return backup_name(entry) == name ? std::optional(entry) : std::nullopt;
}

Result<snapshot::Manifest> backup_manifest(Disk& disk, const std::string& path) {
  TRY_ASSIGN(const uint64_t bytes, check_saved(disk, path, SavedHash::kIgnored));
  TRY_ASSIGN(const auto reader, snapshot::Reader::open(disk, path, bytes));
  return reader->manifest();
}

}  // namespace

BackupDirectory::BackupDirectory(Disk& disk, std::string path, uint64_t member_id, uint64_t directory_id,
                                 BackupRecord record)
    : disk_(disk),
      path_(std::move(path)),
      member_id_(member_id),
      record_(std::move(record)),
      history_((directory_id & ~kRollbackCountMask) + 1) {}

Status BackupDirectory::choose_history(uint64_t last_index) {
  TRY(create_folder(disk_, path_));
  TRY_ASSIGN(const auto all, list_all());
  history_ = latest_history(all);
  // The store's revision is not known until the log has been replayed.
  TRY(check_history(last_index, INT64_MAX));
  if (record_.is_unknown()) {
    TRY_ASSIGN(auto adopted, names());
    record_.replace(std::move(adopted));
  }
  temporary_path_ = path_ + "/backup-" + hex_text(member_id_) + "-" + hex_text(history_) + ".tmp";
  return {};
}

uint64_t BackupDirectory::latest_history(const std::vector<Entry>& all) const {
  uint64_t latest = history_;
  for (const Entry& entry : all) {
    if ((entry.history ^ history_) <= kRollbackCountMask) latest = std::max(latest, entry.history);
  }
  return latest;
}

// An older copy can overtake a backup's index and revision, so these only supplement the record: for the backups of
// release 0.3.0, and for a copy whose files were taken at different times.
Status BackupDirectory::check_history(uint64_t index, int64_t revision) {
  TRY_ASSIGN(const auto entries, list());
  if (entries.empty()) return {};
  bool continues = record_.is_unknown() || record_.contains(backup_name(entries.back()));
  for (auto entry = entries.rbegin(); continues && entry != entries.rend(); ++entry) {
    const auto manifest = backup_manifest(disk_, path_of(*entry));
    if (!manifest) continue;
    continues = manifest->index <= index && manifest->revision <= revision;
    break;
  }
  if (continues) return {};
  TRY_ASSIGN(const auto all, list_all());
  history_ = latest_history(all) + 1;
  log_error(
      "the data directory is older than its newest backup, or has no record of it; restore the backup if writes are "
      "missing",
      {{"file", path_of(entries.back())}});
  return {};
}

Result<std::vector<std::string>> BackupDirectory::names() const {
  TRY_ASSIGN(const auto entries, list());
  std::vector<std::string> names;
  for (const Entry& entry : entries) names.push_back(backup_name(entry));
  return names;
}

Status BackupDirectory::prepare() {
  TRY(create_folder(disk_, path_));
  TRY_ASSIGN(const bool unfinished, disk_.exists(temporary_path()));
  if (unfinished) TRY(disk_.remove(temporary_path()));
  TRY(disk_.open(temporary_path(), OpenMode::kCreateNew));
  TRY(disk_.remove(temporary_path()));
  return disk_.sync_directory(path_);
}

std::string BackupDirectory::path_of(const Entry& entry) const { return path_ + "/" + backup_name(entry); }

Result<std::vector<BackupDirectory::Entry>> BackupDirectory::list_all() const {
  TRY_ASSIGN(const auto names, disk_.list(path_));
  std::vector<Entry> entries;
  for (const std::string& name : names) {
    if (const auto entry = parse_backup_name(name)) entries.push_back(*entry);
  }
  std::ranges::sort(entries, {}, &Entry::number);
  return entries;
}

Result<std::vector<BackupDirectory::Entry>> BackupDirectory::list() const {
  TRY_ASSIGN(auto entries, list_all());
  std::erase_if(entries,
                [this](const Entry& entry) { return entry.member_id != member_id_ || entry.history != history_; });
  return entries;
}

Result<size_t> BackupDirectory::count_other_histories(const std::vector<uint64_t>& members) const {
  TRY_ASSIGN(const auto entries, list_all());
  return static_cast<size_t>(std::ranges::count_if(entries, [&](const Entry& entry) {
    return entry.member_id == member_id_ ? entry.history != history_
                                         : std::ranges::count(members, entry.member_id) == 0;
  }));
}

int64_t BackupDirectory::highest_other_revision() const {
  int64_t highest = 0;
  for (const Entry& entry : list_all().value_or(std::vector<Entry>())) {
    if (entry.member_id != member_id_ || entry.history == history_) continue;
    if (const auto manifest = backup_manifest(disk_, path_of(entry))) highest = std::max(highest, manifest->revision);
  }
  return highest;
}

Result<BackupDirectory::Entry> BackupDirectory::publish(std::chrono::seconds time, int64_t revision) {
  TRY(check_history(UINT64_MAX, revision));
  TRY_ASSIGN(const auto entries, list_all());
  Entry entry{.member_id = member_id_, .number = 1, .history = history_, .time = time};
  for (const Entry& earlier : entries) {
    if (earlier.member_id == member_id_) entry.number = earlier.number + 1;
  }
  // Recorded first, so that a crash cannot leave a backup that the record lacks.
  TRY_ASSIGN(auto recorded, names());
  recorded.push_back(backup_name(entry));
  record_.replace(std::move(recorded));
  TRY(disk_.rename(temporary_path(), path_of(entry)));
  TRY(disk_.sync_directory(path_));
  return entry;
}

Status BackupDirectory::prune(size_t keep) {
  TRY_ASSIGN(const auto entries, list());
  Status result;
  for (size_t i = 0; i + keep < entries.size(); ++i) {
    if (Status removed = disk_.remove(path_of(entries[i])); !removed) result = removed;
  }
  return result;
}

}  // namespace member
