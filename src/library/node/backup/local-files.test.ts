// Saves to the same file that overlap or are killed.
import assert from "node:assert/strict";
import { readdirSync, readFileSync, statSync, utimesSync, writeFileSync } from "node:fs";
import fs from "node:fs/promises";
import { syncBuiltinESMExports } from "node:module";
import { join } from "node:path";
import { test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import { scratchFolder } from "../../../../test/support/scratch-folder.js";
import { type IfTaken, writeChecked } from "./local-files.js";

function save(path: string, ifTaken: IfTaken, text: string, meanwhile = async () => {}): Promise<void> {
  return writeChecked(path, ifTaken, (write) => write(Buffer.from(text)), meanwhile);
}

test("a slow save does not replace the file of one that began later", async () => {
  const folder = scratchFolder();
  const path = join(folder, "nightly.snap");
  for (const ifTaken of ["refuse", "replace"] as const) {
    const slow = save(path, ifTaken, "earlier", async () => {
      // File systems have coarse clocks.
      await sleep(30);
      await save(path, "replace", "later");
    });
    const [{ status }] = await Promise.allSettled([slow]);
    // Without times of creation, the one that ends last wins.
    const isNoticed = ifTaken === "refuse" || statSync(path).birthtimeMs > 0;
    assert.equal(status, isNoticed ? "rejected" : "fulfilled");
    assert.equal(readFileSync(path, "utf8"), isNoticed ? "later" : "earlier");
    assert.deepEqual(readdirSync(folder), ["nightly.snap"]);
  }
});

test("a save replaces a file that was saved while the clock was a year ahead", async (t) => {
  const path = join(scratchFolder(), "nightly.snap");
  await save(path, "replace", "old");
  const { stat } = fs;
  const birthtimeMs = Date.now() + 365 * 86_400_000;
  t.mock.method(fs, "stat", async (file: string) =>
    Object.assign(await stat(file), file === path && { birthtimeMs }),
  );
  syncBuiltinESMExports();
  t.after(() => {
    t.mock.restoreAll();
    syncBuiltinESMExports();
  });
  await save(path, "replace", "new");
  assert.equal(readFileSync(path, "utf8"), "new");
});

test("a save deletes what killed saves to the same file have left long ago, and nothing else", async () => {
  const folder = scratchFolder();
  const names = ["a.00000000.part", "a.11111111.part", "b.00000000.part"];
  for (const name of names) writeFileSync(join(folder, name), "");
  for (const name of ["a.00000000.part", "b.00000000.part"]) utimesSync(join(folder, name), 1, 1);
  await save(join(folder, "a"), "replace", "");
  assert.deepEqual(readdirSync(folder).sort(), ["a", ...names.slice(1)]);
});
