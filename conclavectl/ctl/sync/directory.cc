#include "ctl/sync/directory.h"

#include <dirent.h>
#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <array>
#include <cerrno>
#include <climits>
#include <cstdio>
#include <memory>
#include <utility>

#include "ctl/output/failure.h"

namespace ctl {
namespace {

constexpr int kOpenDirectory = O_RDONLY | O_DIRECTORY | O_CLOEXEC;
constexpr const char* kScratchLink = "new-link";

struct StreamCloser {
  void operator()(std::FILE* file) const { std::fclose(file); }
  void operator()(DIR* listing) const { ::closedir(listing); }
};

}  // namespace

Directory::Directory(std::string path) : descriptor_(::open(path.c_str(), kOpenDirectory)), path_(std::move(path)) {
  if (descriptor() < 0) throw io_failure("cannot open the directory " + path_);
}

Directory::Directory(int descriptor, std::string path) : descriptor_(descriptor), path_(std::move(path)) {}

bool Directory::is_at(const std::string& path) const {
  struct stat own {};
  struct stat found {};
  return ::fstat(descriptor(), &own) == 0 && ::stat(path.c_str(), &found) == 0 && own.st_dev == found.st_dev &&
         own.st_ino == found.st_ino;
}

bool Directory::is_owned() const {
  struct stat status {};
  return ::fstat(descriptor(), &status) == 0 && status.st_uid == ::geteuid();
}

Directory::Entry Directory::entry(const std::string& name) const {
  struct stat status {};
  if (::fstatat(descriptor(), name.c_str(), &status, AT_SYMLINK_NOFOLLOW) != 0) {
    if (errno == ENOENT) return Entry::kMissing;
    throw io_failure("cannot examine " + path(name));
  }
  if (S_ISDIR(status.st_mode)) return Entry::kDirectory;
  if (S_ISREG(status.st_mode)) return Entry::kFile;
  return S_ISLNK(status.st_mode) ? Entry::kLink : Entry::kOther;
}

mode_t Directory::mode(const std::string& name) const {
  struct stat status {};
  if (::fstatat(descriptor(), name.c_str(), &status, AT_SYMLINK_NOFOLLOW) != 0)
    throw io_failure("cannot examine " + path(name));
  return status.st_mode & ACCESSPERMS;
}

std::vector<std::string> Directory::names() const {
  const int own = ::openat(descriptor(), ".", kOpenDirectory);
  const std::unique_ptr<DIR, StreamCloser> listing(own < 0 ? nullptr : ::fdopendir(own));
  if (!listing) throw io_failure("cannot list " + path_);
  std::vector<std::string> found;
  while (true) {
    errno = 0;
    const dirent* item = ::readdir(listing.get());
    if (item == nullptr && errno != 0) throw io_failure("cannot list " + path_);
    if (item == nullptr) return found;
    if (std::string name = item->d_name; name != "." && name != "..") found.push_back(std::move(name));
  }
}

std::optional<std::string> Directory::link_target(const std::string& name) const {
  std::array<char, PATH_MAX> target{};
  const ssize_t size = ::readlinkat(descriptor(), name.c_str(), target.data(), target.size());
  if (size >= 0) return std::string(target.data(), static_cast<std::size_t>(size));
  if (errno == ENOENT || errno == EINVAL) return std::nullopt;
  throw io_failure("cannot examine " + path(name));
}

std::string Directory::read(const std::string& name) const {
  const int opened = ::openat(descriptor(), name.c_str(), O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC);
  const std::unique_ptr<std::FILE, StreamCloser> file(opened < 0 ? nullptr : ::fdopen(opened, "r"));
  if (!file) throw io_failure("cannot open " + path(name));
  std::string content;
  std::array<char, 16384> buffer{};
  while (const std::size_t size = std::fread(buffer.data(), 1, buffer.size(), file.get()))
    content.append(buffer.data(), size);
  if (std::ferror(file.get()) != 0) throw io_failure("cannot read " + path(name));
  return content;
}

Directory Directory::open(const std::string& name) const {
  const int opened = ::openat(descriptor(), name.c_str(), kOpenDirectory | O_NOFOLLOW);
  if (opened < 0) throw io_failure("cannot open the directory " + path(name));
  return {opened, name == "." ? path_ : path(name)};
}

Directory Directory::make(const std::string& name, mode_t mode) const {
  if (::mkdirat(descriptor(), name.c_str(), mode) != 0) {
    if (errno == EEXIST) return open(name);
    throw io_failure("cannot create the directory " + path(name));
  }
  Directory made = open(name);
  made.set_mode(mode);
  sync();
  return made;
}

// Keeps the set-group-ID bit, through which files get the group of the target directory.
void Directory::set_mode(mode_t mode) const {
  struct stat status {};
  if (::fstat(descriptor(), &status) != 0 ||
      ((status.st_mode & ACCESSPERMS) != mode && ::fchmod(descriptor(), mode | (status.st_mode & S_ISGID)) != 0))
    throw io_failure("cannot set the permissions of " + path_);
}

void Directory::create_file(const std::string& name, const std::string& content, mode_t mode) const {
  const int opened = ::openat(descriptor(), name.c_str(), O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, mode);
  const std::unique_ptr<std::FILE, StreamCloser> file(opened < 0 ? nullptr : ::fdopen(opened, "w"));
  if (!file || ::fchmod(opened, mode) != 0 ||
      std::fwrite(content.data(), 1, content.size(), file.get()) != content.size() || std::fflush(file.get()) != 0 ||
      ::fsync(opened) != 0)
    throw io_failure("cannot write " + path(name));
}

void Directory::replace_link(const std::string& name, const std::string& target, const Directory& scratch) const {
  scratch.remove(kScratchLink);
  if (::symlinkat(target.c_str(), scratch.descriptor(), kScratchLink) != 0 ||
      ::renameat(scratch.descriptor(), kScratchLink, descriptor(), name.c_str()) != 0)
    throw io_failure("cannot create the link " + path(name));
  sync();
}

void Directory::remove(const std::string& name) const {
  const Entry kind = entry(name);
  if (kind == Entry::kMissing) return;
  if (kind == Entry::kDirectory) {
    const Directory inner = open(name);
    for (const std::string& child : inner.names()) inner.remove(child);
  }
  if (::unlinkat(descriptor(), name.c_str(), kind == Entry::kDirectory ? AT_REMOVEDIR : 0) != 0)
    throw io_failure("cannot remove " + path(name));
}

void Directory::sync() const {
  if (::fsync(descriptor()) != 0) throw io_failure("cannot sync the directory " + path_);
}

}  // namespace ctl
