// Preloaded into the server: sync_file_range fails with the errno in CONCLAVE_TEST_ERRNO, as it does in some sandboxes.
#include <fcntl.h>

#include <cerrno>
#include <cstdio>
#include <cstdlib>
#include <string>

extern "C" int sync_file_range(int, off64_t, off64_t, unsigned) {
  std::fputs("sync_file_range denied\n", stderr);
  errno = std::stoi(std::getenv("CONCLAVE_TEST_ERRNO"));
  return -1;
}
