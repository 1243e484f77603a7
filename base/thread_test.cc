#include "base/thread.h"

#include <gtest/gtest.h>
#include <sys/resource.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <array>
#include <cstdint>
#include <cstdio>
#include <thread>

namespace {

// runtime of the kernel's struct sched_attr: the slice in nanoseconds, 0 where the kernel has none for such threads.
uint64_t slice_of_this_thread() {
  std::array<uint64_t, 7> attributes{};
  if (syscall(SYS_sched_getattr, 0, attributes.data(), sizeof attributes, 0) != 0) return 0;
  return attributes[3];
}

bool kernel_has_slices() {
  int major = 0;
  int minor = 0;
  FILE* file = std::fopen("/proc/sys/kernel/osrelease", "re");
  if (file == nullptr) return false;
  const bool read = std::fscanf(file, "%d.%d", &major, &minor) == 2;
  std::fclose(file);
  return read && (major > 6 || (major == 6 && minor >= 12));
}

// Where the kernel has no per-thread slices (before Linux 6.12) or does not report them, the value must not change.
uint64_t expected_slice(uint64_t before) { return kernel_has_slices() && before != 0 ? 100'000 : before; }

TEST(Thread, OneInAHurryHasAShortSlice) {
  uint64_t before = 0;
  uint64_t after = 0;
  std::thread([&] {
    before = slice_of_this_thread();
    hurry_thread();
    after = slice_of_this_thread();
  }).join();
  EXPECT_EQ(after, expected_slice(before));
}

TEST(Thread, HurryGoesWithoutThePrivilegeToo) {
  uint64_t before = 0;
  uint64_t after = 0;
  int niceness = 0;
  std::thread([&] {
    before = slice_of_this_thread();
    // Of this thread alone: the system call, not glibc's setresuid, which asks all threads.
    if (geteuid() == 0 && syscall(SYS_setresuid, -1, 65534, -1) != 0) return;
    (void)setpriority(PRIO_PROCESS, 0, 5);
    hurry_thread();
    after = slice_of_this_thread();
    niceness = getpriority(PRIO_PROCESS, 0);
  }).join();
  EXPECT_EQ(after, expected_slice(before));
  EXPECT_EQ(niceness, 5);
}

}  // namespace
