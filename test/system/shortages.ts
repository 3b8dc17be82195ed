// The tests that every product inside an application must pass, each in a process of `shortage-program.ts`.
import { test } from "node:test";
import { fileURLToPath } from "node:url";
import { freePort } from "../support/free-port.js";
import { start } from "../support/process.js";
import { scratchFolder } from "../support/scratch-folder.js";

const PROGRAM = fileURLToPath(new URL("./shortage-program.js", import.meta.url));

const CLAIMS = {
  pool: "commits finish while the application fills the thread pool",
  descriptors: "a replica waits while the application has all descriptors, and then goes on",
  start: "a start waits for descriptors",
  refusal: "a start without descriptors is refused, and succeeds later",
};

export function testShortages(product: string, shortages: readonly (keyof typeof CLAIMS)[]): void {
  for (const shortage of shortages) {
    test(`${product}: ${CLAIMS[shortage]}`, { timeout: 120_000 }, async (t) => {
      const command = [process.execPath, PROGRAM, product, shortage, scratchFolder(), `${await freePort()}`];
      const running = start("sh", ["-c", 'ulimit -n 256 && exec "$@"', "sh", ...command], {
        env: { UV_THREADPOOL_SIZE: "4" },
      });
      t.after(() => running.stop());
      await running.succeeded();
    });
  }
}
