#include "member/consensus/backlog_file.h"

#include <utility>

#include "base/check.h"
#include "base/crc32c.h"
#include "member/data/snapshot_files.h"
#include "raft/wire.h"
#include "snapshot/bulk_file.h"

namespace member {

BacklogFile::BacklogFile(Disk& disk, std::string data_dir, std::unique_ptr<File> file)
    : disk_(&disk), data_dir_(std::move(data_dir)), file_(std::move(file)) {}

Result<BacklogFile> BacklogFile::create(Disk& disk, const std::string& data_dir) {
  TRY(create_folder(disk, snapshot_folder(data_dir)));
  const std::string path = snapshot_folder(data_dir) + "/backlog.tmp";
  TRY_ASSIGN(auto file, snapshot::open_bulk_file(disk, path, OpenMode::kCreate));
  TRY(disk.remove(path));
  return BacklogFile(disk, data_dir, std::move(file));
}

Status BacklogFile::append(const raft::Log& run) {
  Bytes encoded;
  raft::encode({.type = raft::MessageType::kAppend,
                .from = 1,  // unused, but the encoding requires a sender
                .term = run.last_term(),
                .log_index = run.base_index(),
                .log_term = run.base_term(),
                .entries = run.slice(run.first_index(), run.last_index(), UINT64_MAX)},
               encoded);
  TRY_ASSIGN(const uint64_t available, disk_->free_bytes(data_dir_));
  if (available < bytes_ + 2 * encoded.size()) {
    return ::fail(Code::kResourceExhausted, data_dir_ + " has only " + std::to_string(available) + " bytes free");
  }
  TRY(file_->write(bytes_, as_bytes(encoded)));
  runs_[run.last_index()] = {.offset = bytes_, .bytes = encoded.size(), .crc = crc32c(as_bytes(encoded))};
  bytes_ += encoded.size();
  return {};
}

Result<raft::Log> BacklogFile::read(uint64_t index) const {
  const auto found = runs_.lower_bound(index);
  CHECK(found != runs_.end(), index);
  const Extent& extent = found->second;
  Bytes encoded(extent.bytes, '\0');
  TRY_ASSIGN(const size_t got, file_->read(extent.offset, std::as_writable_bytes(std::span(encoded))));
  if (got != encoded.size() || crc32c(as_bytes(encoded)) != extent.crc) {
    return ::fail(Code::kDataLoss,
                  "the backlog in " + data_dir_ + " is corrupt at offset " + std::to_string(extent.offset));
  }
  TRY_ASSIGN(raft::Message message, raft::decode(as_bytes(encoded)));
  CHECK(message.log_index < index, message.log_index, index);
  return raft::Log(message.log_index, message.log_term, std::move(message.entries));
}

}  // namespace member
