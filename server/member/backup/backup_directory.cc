#include "member/backup/backup_directory.h"

#include <algorithm>
#include <array>
#include <charconv>
#include <ctime>
#include <optional>

#include "base/log.h"
#include "base/text.h"
#include "member/data/generation.h"
#include "member/snapshots/saved_snapshot.h"
#include "snapshot/reader.h"

namespace member {
namespace {

constexpr const char* kBackupTimeFormat = "%Y%m%dT%H%M%SZ";
constexpr size_t kBackupNumberDigits = 6;
constexpr uint64_t kRollbackCountMask = 0xffff;

std::string backup_name(const BackupDirectory::Entry& entry) {
  const std::time_t seconds = entry.time.count();
  std::tm utc{};
  gmtime_r(&seconds, &utc);
  std::array<char, 32> text{};
  const std::string time(text.data(), std::strftime(text.data(), text.size(), kBackupTimeFormat, &utc));
  std::string number = std::to_string(entry.number);
  number.insert(0, kBackupNumberDigits - std::min(kBackupNumberDigits, number.size()), '0');
  const std::string history = entry.history == 0 ? "" : hex_text(entry.history) + "-";
  return "backup-" + hex_text(entry.member_id) + "-" + number + "-" + history + time + ".snap";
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
  if (strptime(rest, kBackupTimeFormat, &utc) == nullptr) return std::nullopt;
  entry.time = std::chrono::seconds(timegm(&utc));
  return backup_name(entry) == name ? std::optional(entry) : std::nullopt;
}

Result<snapshot::Manifest> backup_manifest(Disk& disk, const std::string& path) {
  TRY_ASSIGN(const uint64_t bytes, check_saved(disk, path, SavedHash::kIgnored));
  TRY_ASSIGN(const auto reader, snapshot::Reader::open(disk, path, bytes));
  return reader->manifest();
}

}  // namespace

BackupDirectory::BackupDirectory(Disk& disk, std::string path, uint64_t member_id, uint64_t directory_id)
    : disk_(disk), path_(std::move(path)), member_id_(member_id), history_((directory_id & ~kRollbackCountMask) + 1) {}

Status BackupDirectory::choose_history(uint64_t last_index) {
  TRY(create_folder(disk_, path_));
  TRY_ASSIGN(const auto all, list_all());
  for (const Entry& entry : all) {
    if ((entry.history ^ history_) <= kRollbackCountMask) history_ = std::max(history_, entry.history);
  }
  TRY_ASSIGN(const auto entries, list());
  for (auto entry = entries.rbegin(); entry != entries.rend(); ++entry) {
    const auto manifest = backup_manifest(disk_, path_of(*entry));
    if (!manifest) continue;
    if (manifest->index > last_index) {
      log_error("the data directory is older than its newest backup; restore the backup if writes are missing",
                {{"file", path_of(*entry)}});
      ++history_;
    }
    break;
  }
  return {};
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

std::string BackupDirectory::temporary_path() const {
  return path_ + "/backup-" + hex_text(member_id_) + "-" + hex_text(history_) + ".tmp";
}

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

Result<BackupDirectory::Entry> BackupDirectory::publish(std::chrono::seconds time) {
  TRY_ASSIGN(const auto entries, list_all());
  Entry entry{.member_id = member_id_, .number = 1, .history = history_, .time = time};
  for (const Entry& earlier : entries) {
    if (earlier.member_id == member_id_) entry.number = earlier.number + 1;
  }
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
