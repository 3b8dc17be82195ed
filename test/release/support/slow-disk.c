// Loaded with LD_PRELOAD. While the file $SLOW_DISK exists, each sync takes 400 ms longer.
#define _GNU_SOURCE
#include <fcntl.h>
#include <stdlib.h>
#include <sys/syscall.h>
#include <unistd.h>

static void delay(void) {
  if (access(getenv("SLOW_DISK"), F_OK) == 0) usleep(400000);
}

int fdatasync(int file) {
  delay();
  return syscall(SYS_fdatasync, file);
}

ssize_t pwrite64(int file, const void *bytes, size_t length, off64_t position) {
  if (fcntl(file, F_GETFL) & O_DSYNC) delay();
  return syscall(SYS_pwrite64, file, bytes, length, position);
}
