#include "ctl/output/atomic_file.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <filesystem>
#include <fstream>
#include <utility>

#include "ctl/output/failure.h"
#include "ctl/output/text.h"

namespace ctl {
namespace {

constexpr std::size_t kAtomicFileSyncBytes = 8 << 20;

int rename_unless_present(const char* from, const char* to) noexcept {
  if (::renameat2(AT_FDCWD, from, AT_FDCWD, to, RENAME_NOREPLACE) == 0) return 0;
  // NFS and many FUSE file systems lack the flag, but the kernel has checked that the name is free.
  return errno == EINVAL ? std::rename(from, to) : -1;
}

}  // namespace

AtomicFile::AtomicFile(std::string path) : path_(std::move(path)), temporary_(path_ + ".part-XXXXXX") {
  struct stat existing {};
  if (path_.empty() || (::lstat(path_.c_str(), &existing) == 0 && !S_ISREG(existing.st_mode)))
    throw Failure(Exit::kIo, "cannot write \"" + path_ + "\": it is not a regular file");
  const int descriptor = ::mkostemp(temporary_.data(), O_CLOEXEC);
  if (descriptor >= 0) file_ = ::fdopen(descriptor, "w");
  if (file_ == nullptr) throw io_failure("cannot create " + path_);
}

AtomicFile::~AtomicFile() {
  std::fclose(file_);
  if (!temporary_.empty()) ::unlink(temporary_.c_str());
}

void AtomicFile::write(std::string_view bytes) {
  if (std::fwrite(bytes.data(), 1, bytes.size(), file_) != bytes.size()) throw io_failure("cannot write " + path_);
  // One large sync at the end would delay the writes of a member that uses the same disk.
  unflushed_ += bytes.size();
  if (unflushed_ < kAtomicFileSyncBytes) return;
  unflushed_ = 0;
  if (std::fflush(file_) != 0 || ::fdatasync(::fileno(file_)) != 0) throw io_failure("cannot write " + path_);
}

std::string AtomicFile::previous_start(std::size_t bytes) const {
  std::string start(bytes, '\0');
  std::ifstream file(path_, std::ios::binary);
  start.resize(static_cast<std::size_t>(file.read(start.data(), static_cast<std::streamsize>(bytes)).gcount()));
  return start;
}

bool AtomicFile::previous_is_larger() const {
  struct stat existing {};
  return ::stat(path_.c_str(), &existing) == 0 && existing.st_size > ::ftello(file_);
}

std::chrono::nanoseconds AtomicFile::previous_time() const {
  struct stat existing {};
  if (::stat(path_.c_str(), &existing) != 0) return {};
  return std::chrono::seconds(existing.st_mtim.tv_sec) + std::chrono::nanoseconds(existing.st_mtim.tv_nsec);
}

void AtomicFile::keep_previous(const std::string& reason) const {
  if (std::fflush(file_) != 0) throw io_failure("cannot write " + path_);
  std::string kept = path_ + ".kept-XXXXXX";
  const int reserved = ::mkostemp(kept.data(), O_CLOEXEC);
  if (reserved < 0 || ::close(reserved) != 0 || std::rename(path_.c_str(), kept.c_str()) != 0)
    throw io_failure("cannot keep the previous " + path_);
  warn(reason + "; the previous file was kept as " + kept);
}

void AtomicFile::commit(Existing existing) {
  const auto rename = existing == Existing::kReplace ? std::rename : rename_unless_present;
  if (std::fflush(file_) != 0 || ::fsync(::fileno(file_)) != 0 || rename(temporary_.c_str(), path_.c_str()) != 0)
    throw io_failure("cannot write " + path_);
  temporary_.clear();
  sync_parent_directory(path_);
}

void sync_parent_directory(const std::string& path) {
  const std::filesystem::path parent = std::filesystem::absolute(path).parent_path();
  const int directory = ::open(parent.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC);
  const bool synced = directory >= 0 && ::fsync(directory) == 0;
  if (directory >= 0) ::close(directory);
  if (!synced) throw io_failure("cannot sync the directory of " + path);
}

}  // namespace ctl
