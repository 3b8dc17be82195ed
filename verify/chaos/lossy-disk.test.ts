// The lossy disk must not itself hang the process that it is loaded into.

import assert from "node:assert/strict";
import { execFileSync, spawnSync } from "node:child_process";
import { join } from "node:path";
import { test } from "node:test";
import { scratchFolder } from "../../test/support/scratch-folder.js";
import { compileLossyDisk, watchedEnvironment, watchedIn } from "./lossy-disk.js";

/** In C, because signals interrupt Node.js too rarely at the right instruction. */
const READS_IN_HANDLER = `
#include <signal.h>
#include <sys/time.h>
#include <unistd.h>

static volatile sig_atomic_t signals;

static void read_nothing(void) {
  char byte;
  if (read(-1, &byte, 1) != -1) _exit(1);
}

static void on_signal(int number) {
  read_nothing();
  signals += 1;
}

int main(void) {
  signal(SIGALRM, on_signal);
  setitimer(ITIMER_REAL, &(struct itimerval){{0, 100}, {0, 100}}, NULL);
  while (signals < 3000) read_nothing();
}`;

test("a signal handler can read while its thread is reading, as libuv's does when a child process ends", () => {
  const folder = scratchFolder();
  const program = join(folder, "program");
  execFileSync("cc", ["-std=gnu23", "-x", "c", "-o", program, "-"], { input: READS_IN_HANDLER });
  const env = watchedEnvironment(compileLossyDisk(folder), watchedIn(folder, "member"), []);
  const { status, signal } = spawnSync(program, { env, timeout: 60_000, killSignal: "SIGKILL" });
  assert.deepEqual({ status, signal }, { status: 0, signal: null });
});
