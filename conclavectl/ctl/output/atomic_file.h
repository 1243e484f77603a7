// An output file that appears under its name only when it is complete. Errors throw Failure.
#pragma once

#include <chrono>
#include <cstdio>
#include <string>
#include <string_view>

namespace ctl {

class AtomicFile {
 public:
  // Creates a temporary file with mode 0600 beside `path`. An existing `path` must be a regular file.
  explicit AtomicFile(std::string path);
  ~AtomicFile();  // removes the temporary file unless it was committed
  AtomicFile(const AtomicFile&) = delete;
  AtomicFile& operator=(const AtomicFile&) = delete;

  void write(std::string_view bytes);

  // These concern the existing file that commit() would replace.
  std::string previous_start(std::size_t bytes) const;
  bool previous_is_larger() const;
  std::chrono::nanoseconds previous_time() const;       // of its last change, since 1970; 0 if there is no file
  void keep_previous(const std::string& reason) const;  // renames it to PATH.kept-XXXXXX and prints a warning

  enum class Existing : bool { kReplace, kRefuse };
  void commit(Existing existing = Existing::kReplace);  // syncs the file, renames it and syncs the directory

 private:
  const std::string path_;
  std::string temporary_;
  std::FILE* file_ = nullptr;
  std::size_t unflushed_ = 0;
};

void sync_parent_directory(const std::string& path);

}  // namespace ctl
