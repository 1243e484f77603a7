#include "member/backup/backup_record.h"

#include <algorithm>

#include "base/log.h"
#include "base/text.h"
#include "member/data/generation.h"

namespace member {
namespace {

constexpr uint64_t kBackupRecordBytesMax = 16 << 20;

}  // namespace

BackupRecord BackupRecord::open(Disk& disk, const std::string& data_dir) {
  BackupRecord record(disk, data_dir + "/BACKUPS");
  record.unknown_ = !disk.exists(record.path_).value_or(true);
  if (record.unknown_) {
    record.write();
  } else if (const Status read = record.read(); !read) {
    log_warn("cannot read the list of backups; existing backups will not be pruned", {{"error", read.error().message}});
  }
  return record;
}

bool BackupRecord::contains(const std::string& name) const { return std::ranges::count(names_, name) > 0; }

void BackupRecord::replace(std::vector<std::string> names) {
  unknown_ = false;
  if (names == names_) return;
  names_ = std::move(names);
  write();
}

// The newest names are at the end.
Status BackupRecord::read() {
  TRY_ASSIGN(const auto file, disk_.open(path_, OpenMode::kRead));
  TRY_ASSIGN(const uint64_t size, file->size());
  std::string text(std::min(size, kBackupRecordBytesMax), '\0');
  TRY(file->read(size - text.size(), std::as_writable_bytes(std::span(text))));
  names_ = split_at('\n', text);
  std::erase(names_, "");
  return {};
}

void BackupRecord::write() const {
  std::string text;
  for (const std::string& name : names_) text += name + "\n";
  if (const Status written = write_line(disk_, path_, text); !written) {
    log_warn("cannot write the list of backups; a restart may begin a new history",
             {{"error", written.error().message}});
  }
}

}  // namespace member
