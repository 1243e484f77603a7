// Preloaded into a server (LD_PRELOAD) its disk stands still while a file of the test's exists: with $STUCK_DISK as the
// beginning of their names, `.syncs` holds up what waits for the disk, `.writes` also what changes a file. A byte is
// added to `.waited` for each call that is held up. Reads go on, as they do out of the kernel's cache.
// $STUCK_DISK_THREAD limits this to the threads of that name, and $STUCK_DISK_PATH to the files below that path.
// While `.reads` exists, pread waits too. While `.slow` exists, each fsync and fdatasync takes longer, by one
// millisecond for each byte of that file.
#include <dlfcn.h>
#include <fcntl.h>
#include <poll.h>
#include <sys/prctl.h>
#include <sys/types.h>
#include <unistd.h>

#include <cerrno>
#include <cstdlib>
#include <filesystem>
#include <string>
#include <utility>

namespace {

struct Names {
  std::string syncs, writes, waited, slow, reads;
};

const Names& names() {
  static const Names all = [] {
    const char* prefix = std::getenv("STUCK_DISK");
    const std::string start = prefix != nullptr ? prefix : "";
    return start.empty()
               ? Names{}
               : Names{start + ".syncs", start + ".writes", start + ".waited", start + ".slow", start + ".reads"};
  }();
  return all;
}

bool exists(const std::string& path) { return !path.empty() && ::access(path.c_str(), F_OK) == 0; }

void tell(const std::string& path) {
  const int fd = ::open(path.c_str(), O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0600);
  if (fd < 0) return;
  (void)!::write(fd, "x", 1);
  ::close(fd);
}

enum class Call { kSync, kWriteOut, kWrite };

bool affects_this_thread() {
  static const char* const wanted = std::getenv("STUCK_DISK_THREAD");
  char name[16] = {};
  return wanted == nullptr || (::prctl(PR_GET_NAME, name) == 0 && std::string(name) == wanted);
}

bool affects_file(int fd) {
  static const char* const wanted = std::getenv("STUCK_DISK_PATH");
  std::error_code closed;
  return wanted == nullptr ||
         std::filesystem::read_symlink("/proc/self/fd/" + std::to_string(fd), closed).string().starts_with(wanted);
}

void stand_still(int fd, Call call) {
  if (!affects_this_thread() || !affects_file(fd)) return;
  const int error = errno;
  if (call == Call::kSync) {
    std::error_code missing;
    const auto milliseconds = std::filesystem::file_size(names().slow, missing);
    if (!missing) ::poll(nullptr, 0, static_cast<int>(milliseconds));
  }
  for (bool told = false; exists(names().writes) || (call != Call::kWrite && exists(names().syncs));) {
    if (!std::exchange(told, true)) tell(names().waited);
    ::poll(nullptr, 0, 1);
  }
  errno = error;
}

template <class Function>
Function* next(const char* name) {
  return reinterpret_cast<Function*>(::dlsym(RTLD_NEXT, name));
}

}  // namespace

extern "C" {

int fsync(int fd) {
  static const auto real = next<int(int)>("fsync");
  stand_still(fd, Call::kSync);
  return real(fd);
}

int fdatasync(int fd) {
  static const auto real = next<int(int)>("fdatasync");
  stand_still(fd, Call::kSync);
  return real(fd);
}

int sync_file_range(int fd, off64_t offset, off64_t length, unsigned flags) {
  static const auto real = next<int(int, off64_t, off64_t, unsigned)>("sync_file_range");
  stand_still(fd, Call::kWriteOut);
  return real(fd, offset, length, flags);
}

ssize_t pwrite(int fd, const void* from, size_t size, off_t offset) {
  static const auto real = next<ssize_t(int, const void*, size_t, off_t)>("pwrite");
  stand_still(fd, Call::kWrite);
  return real(fd, from, size, offset);
}

ssize_t pread(int fd, void* into, size_t size, off_t offset) {
  static const auto real = next<ssize_t(int, void*, size_t, off_t)>("pread");
  while (exists(names().reads) && affects_file(fd)) ::poll(nullptr, 0, 1);
  return real(fd, into, size, offset);
}

int ftruncate(int fd, off_t size) noexcept {
  static const auto real = next<int(int, off_t)>("ftruncate");
  stand_still(fd, Call::kWrite);
  return real(fd, size);
}

int posix_fallocate(int fd, off_t offset, off_t length) {
  static const auto real = next<int(int, off_t, off_t)>("posix_fallocate");
  stand_still(fd, Call::kWrite);
  return real(fd, offset, length);
}
}
