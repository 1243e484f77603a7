// An open directory. Its operations take one path component and never follow a symbolic link. Errors throw Failure.
#pragma once

#include <sys/types.h>

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "serve/descriptor.h"

namespace ctl {

class Directory {
 public:
  enum class Entry : std::uint8_t { kMissing, kDirectory, kFile, kLink, kOther };

  explicit Directory(std::string path);  // `path` itself may contain links

  int descriptor() const { return descriptor_.get(); }
  std::string path(const std::string& name) const { return path_ + "/" + name; }  // for messages

  bool is_at(const std::string& path) const;  // whether the path leads to this directory now
  bool is_owned() const;                      // by this process's user

  Entry entry(const std::string& name) const;
  mode_t mode(const std::string& name) const;
  std::vector<std::string> names() const;
  std::optional<std::string> link_target(const std::string& name) const;  // unset unless it is a link
  std::string read(const std::string& name) const;

  Directory open(const std::string& name) const;
  // Creates the subdirectory if it is missing. `mode` applies only then, and is not limited by the umask.
  Directory make(const std::string& name, mode_t mode) const;
  void set_mode(mode_t mode) const;
  void create_file(const std::string& name, const std::string& content, mode_t mode) const;  // and syncs it
  // Creates or replaces a link atomically. It is prepared in `scratch`, which is on the same file system.
  void replace_link(const std::string& name, const std::string& target, const Directory& scratch) const;
  void remove(const std::string& name) const;  // with all its content; it may be missing
  void sync() const;

 private:
  Directory(int descriptor, std::string path);

  serve::Descriptor descriptor_;
  std::string path_;
};

}  // namespace ctl
