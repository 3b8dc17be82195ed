// `npm run bench -- all`: every figure of docs/performance.md, each form in a process of its own.

import { spawnSync } from "node:child_process";
import { mkdirSync } from "node:fs";
import { RESULTS_FOLDER } from "./chart/results.js";

const FORMS: readonly string[] = [
  "--against etcd --rows objects,small,quiet --clients go --rounds 3 --seconds 2",
  "kubernetes --seconds 10",
  `store --folder ${RESULTS_FOLDER} --etcd --seconds 2 --rounds 1`,
  "leader-lease --rounds 3",
  "follower-writes --rounds 3",
  "watches --etcd",
  "leases --leases 20000 --etcd",
  "auth",
  "replace",
  "--part failover --trials 10",
  "--part embedded --seconds 2",
  "sqlite",
  "volume",
  "objects",
  "shards",
];

/** Returns the exit code. A form that fails does not stop the others. */
export function benchAll(main: string): number {
  mkdirSync(RESULTS_FOLDER, { recursive: true });
  const failed = FORMS.filter((form) => {
    console.log(`\n# npm run bench -- ${form}\n`);
    return spawnSync(process.execPath, [main, ...form.split(" ")], { stdio: "inherit" }).status !== 0;
  });
  for (const form of failed) console.error(`Error: npm run bench -- ${form} failed`);
  return failed.length === 0 ? 0 : 1;
}
