// Loaded with LD_PRELOAD. Names that end in .test mean 127.0.0.1, and no name server is asked. If the folder
// $FAKE_NAMES has a file with such a name, its lookup appends the process id to that file, and never ends.
#define _GNU_SOURCE
#include <dlfcn.h>
#include <fcntl.h>
#include <netdb.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

int getaddrinfo(const char *name, const char *service, const struct addrinfo *hints, struct addrinfo **found) {
  __typeof__(getaddrinfo) *real = dlsym(RTLD_NEXT, "getaddrinfo");
  if (name == NULL || strstr(name, ".test") == NULL) return real(name, service, hints, found);
  char path[4096];
  snprintf(path, sizeof path, "%s/%s", getenv("FAKE_NAMES"), name);
  int file = open(path, O_WRONLY | O_APPEND);
  if (file < 0) return real("127.0.0.1", service, hints, found);
  dprintf(file, "%d\n", getpid());
  for (;;) pause();
}
