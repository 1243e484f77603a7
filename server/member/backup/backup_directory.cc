#include "member/backup/backup_directory.h"

#include <algorithm>
#include <array>
#include <charconv>
#include <ctime>

#include "member/data/founding.h"
#include "member/data/generation.h"

namespace member {
namespace {

constexpr const char* kBackupTimeFormat = "%Y%m%dT%H%M%SZ";
constexpr size_t kBackupNumberDigits = 6;

}  // namespace

BackupDirectory::BackupDirectory(Disk& disk, std::string path, uint64_t member_id)
    : disk_(disk), path_(std::move(path)), prefix_("backup-" + hex_text(member_id)) {}

Status BackupDirectory::prepare() {
  TRY(create_folder(disk_, path_));
  TRY_ASSIGN(const bool unfinished, disk_.exists(temporary_path()));
  if (unfinished) TRY(disk_.remove(temporary_path()));
  TRY(disk_.open(temporary_path(), OpenMode::kCreateNew));
  TRY(disk_.remove(temporary_path()));
  return disk_.sync_directory(path_);
}

std::string BackupDirectory::name_of(const Entry& entry) const {
  const std::time_t seconds = entry.time.count();
  std::tm utc{};
  gmtime_r(&seconds, &utc);
  std::array<char, 32> text{};
  const std::string time(text.data(), std::strftime(text.data(), text.size(), kBackupTimeFormat, &utc));
  std::string number = std::to_string(entry.number);
  number.insert(0, kBackupNumberDigits - std::min(kBackupNumberDigits, number.size()), '0');
  return prefix_ + "-" + number + "-" + time + ".snap";
}

std::optional<BackupDirectory::Entry> BackupDirectory::parse(const std::string& name) const {
  if (!name.starts_with(prefix_ + "-")) return std::nullopt;
  Entry entry;
  const char* end = std::from_chars(name.data() + prefix_.size() + 1, name.data() + name.size(), entry.number).ptr;
  std::tm utc{};
  if (*end != '-' || strptime(end + 1, kBackupTimeFormat, &utc) == nullptr) return std::nullopt;
  entry.time = std::chrono::seconds(timegm(&utc));
  return name_of(entry) == name ? std::optional(entry) : std::nullopt;
}

Result<std::vector<BackupDirectory::Entry>> BackupDirectory::list() const {
  TRY_ASSIGN(const auto names, disk_.list(path_));
  std::vector<Entry> entries;
  for (const std::string& name : names) {
    if (const auto entry = parse(name)) entries.push_back(*entry);
  }
  std::ranges::sort(entries, {}, &Entry::number);
  return entries;
}

Result<BackupDirectory::Entry> BackupDirectory::publish(std::chrono::seconds time) {
  TRY_ASSIGN(const auto entries, list());
  const Entry entry{entries.empty() ? 1 : entries.back().number + 1, time};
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
