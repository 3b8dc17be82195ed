// Shared by the two halves of the lossy disk: the watched descriptors, and access to the functions that they replace.
#define _GNU_SOURCE
#include <dlfcn.h>
#include <errno.h>
#include <stdint.h>
#include <sys/types.h>

enum { MAX_NAME = 64 };

struct watched {
  char is_watched, is_directory, is_dsync, is_append, is_stored;
  int reader;
  dev_t device;
  ino_t ino;
  char name[MAX_NAME];
};

// The functions of the C library that the replacements call.
#define FOR_EACH_REAL(DO) \
  DO(close) DO(fdatasync) DO(fsync) DO(ftruncate) DO(mkdir) DO(mmap) DO(open) DO(openat) DO(pread) DO(preadv) \
  DO(pwrite) DO(pwritev) DO(read) DO(readv) DO(rename) DO(unlink) DO(write) DO(writev)
#define AS_NUMBER(name) REAL_##name,
enum real { FOR_EACH_REAL(AS_NUMBER) REALS };

#define REAL(name) ((__typeof__(&name))real_of(REAL_##name))

void *real_of(enum real function);
void give_up(const char *what);
struct watched *watched_file(int fd);

// `file` was rewritten or cut off between `from` and `to`, so bad sectors there are good again.
void renew_sectors(ino_t file, off_t from, off_t to);
void map_bad_sectors(const char *path);
