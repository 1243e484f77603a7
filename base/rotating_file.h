// A file of text lines with a size limit. When "audit.log" is full it becomes "audit.1.log", the previous
// "audit.1.log" becomes "audit.2.log", and so on. One thread at a time; calls block on the disk.
#pragma once

#include <cstdint>
#include <exception>
#include <memory>
#include <string>
#include <string_view>

#include "base/result.h"

class RotatingFile {
 public:
  // Appends to the regular file `path`, whose directory must exist, and sets its mode to 0600. `max_files` is the
  // number of rotated files kept beside it. A line longer than `max_bytes` gets a file of its own.
  static Result<std::unique_ptr<RotatingFile>> open(const std::string& path, uint64_t max_bytes, uint32_t max_files);
  // As open(), but only validates the limits. The file is opened by reopen() or the first write().
  static Result<std::unique_ptr<RotatingFile>> create(const std::string& path, uint64_t max_bytes, uint32_t max_files);
  ~RotatingFile();
  RotatingFile(const RotatingFile&) = delete;
  RotatingFile& operator=(const RotatingFile&) = delete;

  // Buffers `line` and a newline. If write() or flush() fails, lines since the last successful flush() may be lost or
  // cut short. The next write() reopens the file and starts on a new line. So does the first write() after a
  // flush() if another program has renamed or deleted the file.
  Status write(std::string_view line);
  // Passes buffered lines to the operating system, without fsync.
  Status flush();
  // Opens the file. After a failure, the next write() tries again.
  Status reopen();

 private:
  struct Sink;

  RotatingFile(std::string path, uint64_t max_bytes, uint32_t max_files);
  Status close_after(const std::exception& error);

  std::string path_;
  bool resolved_ = false;  // path_ is canonical
  const uint64_t max_bytes_;
  const uint32_t max_files_;
  std::unique_ptr<Sink> sink_;  // null after a failure
};
