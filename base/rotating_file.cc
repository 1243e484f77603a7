#include "base/rotating_file.h"

#include <fcntl.h>
#include <spdlog/pattern_formatter.h>
#include <spdlog/sinks/rotating_file_sink.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <cstdio>
#include <filesystem>
#include <system_error>

namespace {

constexpr uint32_t kRotatedFilesMax = 10'000;

// Creates the file before spdlog does, which would make it readable by other users, and ends an incomplete last line.
// Returns the size of the file.
Result<uint64_t> prepare_line_file(const std::string& path) {
  const int fd = ::open(path.c_str(), O_RDWR | O_CREAT | O_APPEND | O_CLOEXEC | O_NOCTTY | O_NONBLOCK, 0600);
  struct stat status = {};
  const bool opened = fd >= 0 && ::fstat(fd, &status) == 0;
  const bool regular = opened && S_ISREG(status.st_mode);
  char last = '\n';
  const bool ready = regular && ((status.st_mode & 07777) == 0600 || ::fchmod(fd, 0600) == 0) &&
                     (status.st_size == 0 || ::pread(fd, &last, 1, status.st_size - 1) == 1) &&
                     (last == '\n' || ::write(fd, "\n", 1) == 1);
  const int error = errno;
  if (fd >= 0) ::close(fd);
  if (ready) return static_cast<uint64_t>(status.st_size);
  if (opened && !regular) return fail(Code::kInvalidArgument, "cannot open " + path + ": not a regular file");
  return fail(Code::kUnavailable, "cannot open " + path + ": " + std::generic_category().message(error));
}

}  // namespace

struct RotatingFile::Sink {
  Sink(const std::string& path, uint64_t max_bytes, uint32_t max_files)
      : file(path, max_bytes, max_files, /*rotate_on_open=*/false, handlers()) {
    file.set_formatter(std::make_unique<spdlog::pattern_formatter>("%v", spdlog::pattern_time_type::utc, "\n"));
    opened = true;
  }

  spdlog::file_event_handlers handlers() {
    spdlog::file_event_handlers handlers;
    handlers.before_open = [this](const std::string& path) {
      if (!opened) return;
      const auto size = prepare_line_file(path);
      if (!size) throw spdlog::spdlog_ex(size.error().message);
      // spdlog is about to truncate a file that it could not rename. Keep the lines instead.
      if (*size != 0) throw spdlog::spdlog_ex("cannot rename it for rotation; check the permissions of its directory");
    };
    handlers.after_open = [this](const std::string&, std::FILE* stream) {
      ::fcntl(fileno(stream), F_SETFD, FD_CLOEXEC);
      ::fstat(fileno(stream), &identity);
    };
    return handlers;
  }

  bool is_at(const std::string& path) const {
    struct stat found = {};
    return ::stat(path.c_str(), &found) == 0 && found.st_dev == identity.st_dev && found.st_ino == identity.st_ino;
  }

  struct stat identity = {};  // of the open file
  bool flushed = true;

  bool opened = false;  // further opens are rotations
  spdlog::sinks::rotating_file_sink_st file;
};

RotatingFile::RotatingFile(std::string path, uint64_t max_bytes, uint32_t max_files)
    : path_(std::move(path)), max_bytes_(max_bytes), max_files_(max_files) {}

RotatingFile::~RotatingFile() = default;

Result<std::unique_ptr<RotatingFile>> RotatingFile::open(const std::string& path, uint64_t max_bytes,
                                                         uint32_t max_files) {
  TRY_ASSIGN(auto file, create(path, max_bytes, max_files));
  TRY(file->reopen());
  return file;
}

Result<std::unique_ptr<RotatingFile>> RotatingFile::create(const std::string& path, uint64_t max_bytes,
                                                           uint32_t max_files) {
  if (max_bytes == 0) return fail(Code::kInvalidArgument, "cannot open " + path + ": the size limit must be positive");
  if (max_files == 0 || max_files > kRotatedFilesMax) {
    return fail(Code::kInvalidArgument, "cannot open " + path + ": the number of rotated files must be from 1 to " +
                                            std::to_string(kRotatedFilesMax));
  }
  return std::unique_ptr<RotatingFile>(new RotatingFile(path, max_bytes, max_files));
}

Status RotatingFile::write(std::string_view line) {
  if (sink_ && sink_->flushed && !sink_->is_at(path_)) sink_.reset();
  if (!sink_) TRY(reopen());
  sink_->flushed = false;
  try {
    sink_->file.log(spdlog::details::log_msg({}, spdlog::level::info, {line.data(), line.size()}));
  } catch (const std::exception& error) {
    return close_after(error);
  }
  return {};
}

Status RotatingFile::flush() {
  if (!sink_) return {};
  try {
    sink_->file.flush();
    sink_->flushed = true;
  } catch (const std::exception& error) {
    return close_after(error);
  }
  return {};
}

Status RotatingFile::reopen() {
  TRY(prepare_line_file(path_));
  if (!resolved_) {
    // Rotation must rename the target of a symbolic link, not the link.
    std::error_code error;
    const std::filesystem::path target = std::filesystem::canonical(path_, error);
    if (error) return fail(Code::kUnavailable, "cannot open " + path_ + ": " + error.message());
    path_ = target;
    resolved_ = true;
  }
  try {
    sink_ = std::make_unique<Sink>(path_, max_bytes_, max_files_);
  } catch (const std::exception& error) {
    return close_after(error);
  }
  return {};
}

// After a failed rotation, spdlog's sink has no open file and must not be used again.
Status RotatingFile::close_after(const std::exception& error) {
  sink_.reset();
  return fail(Code::kUnavailable, "cannot write " + path_ + ": " + error.what());
}
