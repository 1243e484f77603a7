// Two functions of glibc 2.36 that Debian 12's libraries call, such as libcrypt. With these definitions, the release
// archive also runs on glibc 2.34. Like glibc's, they read from the kernel and abort if that fails.
#include <errno.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/random.h>

void arc4random_buf(void* buffer, size_t size) {
  for (size_t done = 0; done < size;) {
    const ssize_t count = getrandom((char*)buffer + done, size - done, 0);
    if (count < 0 && errno == EINTR) continue;
    if (count <= 0) {
      perror("arc4random: getrandom");
      abort();
    }
    done += (size_t)count;
  }
}

uint32_t arc4random(void) {
  uint32_t value = 0;
  arc4random_buf(&value, sizeof value);
  return value;
}
